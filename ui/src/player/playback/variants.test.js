import assert from "node:assert/strict";
import { test } from "node:test";
import { lowestVariant } from "./variants.ts";

const url = "https://tv.example.com/live/news/index.m3u8?CMCD=x";

test("the lowest variant comes with the default audio of its group", () => {
  const text = [
    '#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="high",DEFAULT=YES,URI="ac3.m3u8"',
    '#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="low",URI="de.m3u8"',
    '#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="low",DEFAULT=YES,URI="en.m3u8"',
    '#EXT-X-STREAM-INF:AVERAGE-BANDWIDTH=1,BANDWIDTH=900000,AUDIO="high"',
    "720p.m3u8",
    '#EXT-X-STREAM-INF:BANDWIDTH=200000,AUDIO="low"',
    "160p.m3u8?token=t",
  ].join("\r\n");
  assert.equal(lowestVariant(text, url).bitrate, 200_000);
  assert.deepEqual(lowestVariant(text, url).playlists, [
    "https://tv.example.com/live/news/160p.m3u8?token=t",
    "https://tv.example.com/live/news/en.m3u8",
  ]);
});

test("a URI with a variable is not requested as it stands", () => {
  assert.deepEqual(lowestVariant("#EXT-X-STREAM-INF:BANDWIDTH=1\nv.m3u8?token={$token}\n", url).playlists, []);
});

test("a media playlist has no variant", () => {
  assert.deepEqual(lowestVariant("#EXTM3U\n#EXTINF:2,\n1.ts\n", url).playlists, []);
});
