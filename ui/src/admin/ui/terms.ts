// The node words its messages for the command line. This file has them name the page's controls and the browser's time.
// ../../../terms_test.go gives it every text of the Go code, and fails if a flag or a command is left.

type Rule = [pattern: RegExp, replacement: string];

/** phrases are the sentences that only make sense as a whole, and flags that have a control. The first goes first. */
const phrases: Rule[] = [
  [/: confirm with --yes, or in the API with \?confirm=true/g, ""],
  // Partners' lists
  [
    /, after --force --dry-run has shown you how it takes the (\d+) in doubt/g,
    ", which goes by titles for the $1 in doubt",
  ],
  [/take it with --force/g, "choose “Take the shorter list”, or with a new list “Take it even if it has lost most”"],
  [/weir source refresh \S+ --dry-run/g, "“Show the doubts” under “Partner lists”"],
  [/--force (goes by their titles|takes it as shown)/g, "“Go by titles” $1"],
  [/--by-url/g, "“Go by URLs”"],
  [/for weir source accept or decline/g, "with “Accept all” and “Decline all”"],
  [/--follow-groups/g, "“Follow moves between packages”"],
  [/(weir source set NAME )?--allow-private/g, "“Allow private addresses”"],
  [/weir source set NAME --no-epg/g, "turning off “Use the EPG that the list names”"],
  [/weir source set \S+ --connections/g, "“Connections” under “Partner lists”"],
  [/weir source set \S+ --encoding/g, "“Encoding” under “Partner lists”"],
  // Text encodings
  [/add it by weir vod subtitles add with --encoding/g, "upload it with its “Encoding” in the video's view"],
  [/--encoding/g, "“Encoding”"],
  [/ in catalog\.guide_encodings/g, " in “Text encodings” under “Settings”"],
  // Channels and videos
  [/weir channel add \S+ --input URL/g, "“Add a channel”"],
  [/weir channel set \S+ start=TIME/g, "“Start” in the channel's “Settings”"],
  [/weir channel set \S+ end=TIME/g, "“End” in the channel's “Settings”"],
  [/weir channel set \S+ 'input=\[FIRST, SECOND\]'/g, "“Backup inputs” in the channel's “Settings”"],
  [/weir channel set \S+ ('[^']*'|\S+=\S*)/g, "$1 in the channel's “Settings”"],
  [/\(channels\.[\w*-]+\.dvr\)/g, "(“DVR” in the channel's “Settings”)"],
  [/\(channels\.[\w*-]+\.archive\)/g, "(“Archive” in the channel's “Settings”)"],
  [/--burn-subtitles (\d+)/g, "$1 in “Burn in subtitles”"],
  [/--burn-subtitles/g, "“Burn in subtitles”"],
  [/--accept-damage/g, "“Accept damage”"],
  [/\(--replace, or replace in the API\)/g, "(“Replace a video of the same name”)"],
  [/add it by weir vod add --replace/g, "upload it with “Replace…” in the video's view"],
  [/weir vod recordings --cancel NAME/g, "“Cancel” under “EPG”, “Recordings”"],
  // Subscribers and snapshots
  [/\(--expires never\)/g, "(“A cell without a date means that the subscription never expires”)"],
  [/--ignore-columns (?=")/g, "“Ignore columns”: "],
  [/--ignore-columns/g, "“Ignore columns”"],
  [/--date-order dmy or mdy/g, "“Order of dates”"],
  [/\(--overwrite\)/g, "(“Give them their former values”)"],
  [/\(--reopen\)/g, "(“Also lift”)"],
  // Access
  [/repeat this with --force, or force in the API/g, "tick “Force it”"],
  [/--lift and --for, or lift and for in the API/g, "“Lift…” and “Keep it for”"],
  [/weir token revoke --lift/g, "“Lift…” under “Links”, “Revocations”"],
  [/a --for that/g, "a “Keep it for” that"],
  // Machines
  [/give --force/g, "tick “Remove it anyway”"],
  [/--force removes the machine anyway/g, "“Remove it anyway” overrides that"],
  [/a wait of 0s, or force,/g, "“Remove it anyway”"],
  [/weir invite --address|^--address(?=:)/g, "“This machine's address”"],
  [/with --reusable for many edges/g, "with “For any number of edges”"],
  [/weir invite edge --zone NAME/g, "weir invite edge, then weir join --zone NAME"],
  // Capacity, CDNs and settings
  [/\(--mpegts\)/g, "(“Share of MPEG-TS”)"],
  [/\(--ramp\)/g, "(“Arrival within”)"],
  [/\(--bitrate\)/g, "(“Mean bit rate”)"],
  [/this command says in sync/g, "“Machines” says in sync"],
  [/has --use always/g, "has “Always” as its “Use”"],
  [/by weir cdn set with --monthly-limit/g, "in “Monthly limit” under “Settings”, “CDNs”"],
  [/by weir cdn set\./g, "under “Settings”, “CDNs”."],
  [/under Settings, or with weir settings set \S+=SIZE/g, "under “Settings”"],
  [/weir settings set ([\w.]+=\S*[^\s.,])/g, "$1 under “Settings”"],
  [/in the page or by weir publisher add/g, "under “Stream keys”"],
  // These flags only repeat a key of the config, or skip a check that the page does not skip.
  [
    / \(--(admin-token|cache-dir|cluster-key|data|name|origin|public|state|tls-\w+|(publish|pull|token)-key)\b[^()]*\)/g,
    "",
  ],
  [/, --(publish|token)-key\)/g, ")"],
  [/ \(--force skips this check\)/g, ""],
];

/** places says where the page does what a command does. NAME is an argument, which a message may leave out. */
const places: Record<string, string> = {
  "alerts test": "“Send a test” under “Settings”",
  "blocks list": "“Blocks” under “Viewers”",
  "cdn check NAME": "“Check” under “Settings”, “CDNs”",
  "cdn set|cdn": "“CDNs” under “Settings”",
  "channel add": "“Add a channel”",
  "channel end": "“End…” in the channel's view",
  "channel extend NAME": "“Event” in the channel's view",
  "channel import": "“Import a list” under “Channels”",
  "channel list": "“Channels”",
  "channel remove NAME": "“Delete…” in the channel's view",
  "channel resume NAME": "“Resume” in the channel's view",
  "channel set NAME": "the channel's “Settings”",
  "channel show NAME": "the channel's “Status”",
  "channel start NAME": "“Start” in the channel's view",
  "cluster status": "“Edges” under “Machines”",
  "cluster undrain": "“Undrain” under “Machines”",
  "fleet status": "“Fleet” under “Machines”",
  "invite list|invite withdraw NAME": "“Open invitations” under “Machines”",
  "invite edge|invite origin|invite encoder|invite": "“Add a machine” under “Machines”",
  "leave NAME": "“Remove…” under “Machines”",
  machines: "“Machines”",
  "operators list|operators": "“Operators” under “Settings”",
  "packages list": "“Packages” under “Subscribers”",
  "publisher list": "“Stream keys”",
  "rights set": "“Change rights…”",
  "schedule remove NAME": "“Delete…” under “Schedules”",
  settings: "“Settings”",
  "snapshots key confirm FILE|snapshots key show|snapshots key new": "“Recovery key” under “Backups”",
  "snapshots list": "“Backups”",
  "snapshots make": "“Make a snapshot” under “Backups”",
  "source list|source show NAME": "“Partner lists”",
  "source refresh NAME FILE": "“Replace the list” under “Partner lists”",
  "source remove": "“Remove” under “Partner lists”",
  "source restore NAME": "“Restore” under “Partner lists”",
  "source set": "“Edit” under “Partner lists”",
  status: "“Overview”",
  "store adopt": "“Adopt…” under “Machines”",
  "store conflicts": "“Store” under “Machines”",
  "store kept": "“Kept by edges” under “Machines”",
  "subscribers list": "“Subscribers”",
  viewers: "“Viewers”",
  "vod list": "“Videos”",
  "vod remove": "“Delete…” in a video's view",
  "vod subtitles list NAME": "“Subtitles” in the video's view",
};

/** withoutControl matches the commands that the page has no control for, with their flags. They stay as they are. */
export const withoutControl =
  /weir (backup|bench|check|encode|join|login|promote|restore|secret|serve|start|store move|vod add|rights reset|machines address|encryption set none|settings set --yes|channel remove --force)\b/;

/** An argument is any word but those with which messages go on after a command. */
const argument = String.raw`(?: (?!(?:also|and|first|for|lists|on|or|shows|there|to)\b)[\w.-]*\w)?`;

const commands = Object.entries(places).map(([command, place]): Rule => {
  const words = command.replaceAll(" NAME", argument);
  return [new RegExp(String.raw`(?!${withoutControl.source})\bweir (?:${words})\b`, "g"), place];
});

/** grammar fits the words around a command to a control. */
const grammar: Rule[] = [
  [/\brun (?=“)/g, "use "],
  [/\bRun (?=“)/g, "Use "],
  [/\((?=“[^“”]*”(?: under “[^“”]*”)?\))/g, "(see "],
  [/” against /g, "” on "],
  [/“Backups” prints/g, "“Backups” shows"],
];

const silence = "no response came in time";

/** internals are the errors of Go's libraries. */
const internals: Rule[] = [
  [/\b(?:Get|Head|Post|Put|Patch|Delete) "([^"]*)": /g, "$1: "],
  [/ \(Client\.Timeout[^()]*\)/g, ""],
  [/(?:dial \w+: )?lookup (\S+)(?: on \S+)?: no such host/g, "the DNS does not know $1"],
  [/(?:dial \w+: )?lookup (\S+)(?: on \S+)?: /g, "the DNS does not resolve $1: "],
  [
    /\b(?:dial|read|write) (?:tcp|udp)[46]? (?:[^\s>]+->)?(\S+): (?:(?:connect|read|write|sendto|recvfrom): )?/g,
    "$1: ",
  ],
  [/(?:net\/http|http2): timeout awaiting response headers|net\/http: TLS handshake timeout/g, silence],
  [/context deadline exceeded|i\/o timeout/g, silence],
  [/net\/http: request canceled(?: while waiting for connection)?|context canceled/g, "the request was given up"],
  [/(?:net\/http: )?HTTP\/1\.x transport connection broken: /g, ""],
  [/(?<=^|: )(?:unexpected )?EOF(?! ?\w)/g, "the data end too early"],
  [/http: server gave HTTP response to HTTPS client/g, "the server speaks HTTP there, not HTTPS"],
  [/tls: failed to verify certificate: /g, "its certificate is not accepted: "],
  [/strconv\.\w+: parsing ("[^"]*"): (?:invalid syntax|value out of range)/g, "$1 is no valid number"],
  [
    /(?:json: )?cannot unmarshal (\w+) into Go (?:struct field \w*\.(\S+)|value) of type \S+/g,
    "$2 cannot be a JSON $1",
  ],
  [/(?<=^|: )(?:net\/http|net\/url|http2|x509): /g, ""],
];

const rules = [...internals, ...phrases, ...commands, ...grammar];

const dateTime = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "short" });

/** The forms in which messages have a time. An example of a form, and a part of a name or of a value, are no time. */
const times =
  /(?<!\bas |\bas in |\d or |[\w/=@.-])(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d):?(\d\d)(?::?\d\d(?:\.\d+)?)?(Z| UTC|[+-]\d\d:\d\d)(?![\w/]|[.-]\w)/g;

/** ownText matches what a message has of the operator's or a partner's own text: a quotation, a URL, a name with --. */
const ownText = /(?<!\\)"(?:[^"\\]|\\.)*"|(?::\/\/|\w--)\S+/g;

/** outsideOwnText replaces the matches of a pattern that do not begin within such text. */
function outsideOwnText(text: string, pattern: RegExp, replace: (match: RegExpExecArray) => string) {
  const marked = text.replace(ownText, (own) => own.charAt(0).padEnd(own.length, "\0"));
  let [result, end] = ["", 0];
  for (const match of text.matchAll(pattern)) {
    if (marked[match.index] === "\0") continue;
    result += text.slice(end, match.index) + replace(match);
    end = match.index + match[0].length;
  }
  return result + text.slice(end);
}

/** inLocalTime returns a text with its times in the browser's zone. */
export const inLocalTime = (text: string) =>
  outsideOwnText(text, times, ([all, year, month, day, hour, minute, zone = ""]) => {
    const time = Date.parse(`${year}-${month}-${day}T${hour}:${minute}${zone.replace(" UTC", "Z")}`);
    return Number.isNaN(time) ? all : dateTime.format(time);
  });

/** inPageTerms returns a message of the node as the page shows it. */
export function inPageTerms(message: string) {
  let text = message;
  for (const [pattern, replacement] of rules) {
    if (text.search(pattern) < 0) continue;
    text = outsideOwnText(text, pattern, (match) => replacement.replace(/\$(\d)/g, (_, n) => match[n] ?? "it"));
  }
  return inLocalTime(text);
}

/** messageFields matches the names of the API's fields that have messages. None of them has an operator's own text. */
export const messageFields =
  /^(\w+_)?(advice|answer|caution|cost|doubt|error|explanation|fault|fix|found|help|loss|missing|notes|obstacle|problems?|reasons?|refusal|refused|text|trouble|unconfirmed|unsaved|warnings?|why)$/;

/** withPageTerms rewords the messages in a response, in place. */
export function withPageTerms<T>(response: T, field = ""): T {
  if (typeof response === "string") return (messageFields.test(field) ? inPageTerms(response) : response) as T;
  if (!response || typeof response !== "object") return response;
  for (const [key, value] of Object.entries(response)) {
    // As a list, titles has records. The keys of refused are the names of channels.
    if (ownFields.has(key) && !(key === "titles" && Array.isArray(value))) continue;
    Reflect.set(response, key, withPageTerms(value, Array.isArray(response) || field === "refused" ? field : key));
  }
  return response;
}

/** The operator chooses the names within these fields, and forms send their values back. */
const ownFields = new Set(["headers", "passes", "titles", "series", "value", "default"]);
