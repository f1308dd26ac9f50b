// Prints as JSON what iptv-playlist-parser reads in the M3U list on standard input.
import { readFileSync } from "node:fs";
import parser from "iptv-playlist-parser";

console.log(JSON.stringify(parser.parse(readFileSync(0, "utf8"))));
