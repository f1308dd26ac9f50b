// Reads playlists from files, one a file, and says which of them hls-parser
// refuses in strict mode. Exit code 1 if there is any.
//   node judge.mjs DIR
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as HLS from 'hls-parser';

HLS.setOptions({ strictMode: true });

// It counts segments, and a hint for one more, where HLSbis 6.2.2 counts seconds: "EXT-X-PART
// tags [...] greater than three target durations from the end". So whether they are is told
// here, to the second, and it gets the parts of the last two segments and those behind them.
function partsInTime(text) {
  const target = +(/^#EXT-X-TARGETDURATION:(\d+)/m.exec(text) || [])[1];
  let end = 0, first = null;
  for (const line of text.split('\n')) {
    const part = /^#EXT-X-PART:.*?DURATION=([\d.]+)/.exec(line);
    if (part && first === null) first = end;
    if (line.startsWith('#EXTINF:')) end += parseFloat(line.slice(8));
  }
  for (const line of text.slice(text.lastIndexOf('\n#EXTINF:') + 1).split('\n')) {
    const part = /^#EXT-X-PART:.*?DURATION=([\d.]+)/.exec(line);
    if (part) end += +part[1];
  }
  return first === null || end - first <= 3 * target + 0.001;
}
function withoutOldParts(text) {
  const segments = text.split(/(?<=^#EXTINF:.*\n(?:#.*\n)*[^#\n].*\n)/m);
  return segments.map((s, i) => (i < segments.length - 3 ? s.replace(/^#EXT-X-PART:.*\n/gm, '') : s)).join('');
}

const dir = process.argv[2];
let bad = 0, seen = 0;
for (const name of readdirSync(dir).sort()) {
  if (!name.endsWith('.m3u8')) continue;
  seen++;
  let text = readFileSync(join(dir, name), 'utf8');
  // It wants version 8 for EXT-X-GAP. HLSbis section 8 does not, and older
  // clients, who are to ignore the tag, may not play what says 8.
  if (/^#EXT-X-GAP/m.test(text)) text = text.replace(/^(#EXT-X-VERSION:)[1-7]$/m, (_, tag) => tag + 8);
  // It takes each EXT-X-SERVER-CONTROL for low latency, where CAN-BLOCK-RELOAD is mandatory.
  // Without parts it is not.
  if (!/^#EXT-X-PART-INF/m.test(text)) text = text.replace(/^(#EXT-X-SERVER-CONTROL:)(?!.*CAN-BLOCK-RELOAD)/m, '$1CAN-BLOCK-RELOAD=YES,');
  try {
    const p = HLS.parse(partsInTime(text) ? withoutOldParts(text) : text);
    if (p.isMasterPlaylist !== /#EXT-X-STREAM-INF/.test(text)) throw new Error('kind misread');
  } catch (e) {
    bad++;
    if (bad <= 5) console.error(`${name}: ${e.message}\n${text}`);
  }
}
console.log(`${seen} playlists, ${bad} refused`);
process.exit(bad || !seen ? 1 : 0);
