// Joins what the origins say of their channels with what the edges say of the viewers.
import { now } from './api.js';
import * as f from './format.js';

// channelsOf returns one entry for each channel: {name, copies, main, audience, quality, state, tone, warnings}.
// copies are the channel on each origin, and main is the one that the page describes.
export function channelsOf(origins, audience) {
  const all = new Map();
  const entry = name => all.get(name) ?? all.set(name, { name, copies: [] }).get(name);
  const answering = origins.filter(o => !o.error);
  for (const o of answering) for (const c of o.channels) entry(c.channel).copies.push(copyOf(c, o));
  for (const a of audience?.channels ?? []) Object.assign(entry(a.channel), { audience: a, quality: a.quality });
  for (const c of all.values()) {
    c.main = c.copies.find(copy => copy.shown === 'live') ?? c.copies[0];
    c.state = c.main?.shown ?? 'unknown';
    c.tone = { live: 'good', 'no input': 'bad', waiting: 'warn' }[c.state] ?? 'dim';
    c.warnings = warningsOf(c, answering);
    c.playable = c.main ? c.main.renditions.length > 0 && c.state !== 'removed' : !answering.length && isLive(c.name);
  }
  return all;
}

// isLive reports whether a name is that of a channel below /live/. Edges count other paths by their directories.
export const isLive = name => /^[\w-][\w.-]*$/.test(name);

function copyOf(c, origin) {
  const quiet = (origin.at - Date.parse(c.last_push)) / 1000;
  let shown = c.state;
  if (shown === 'live' && c.complete) shown = 'complete';
  else if (shown === 'live' && quiet > Math.max(10, 3 * c.target_duration)) shown = 'no input';
  return { ...c, renditions: c.renditions ?? [], encoder: c.encoder && { ...c.encoder, inputs: c.encoder.inputs ?? [] }, origin: origin.origin, shown, quiet };
}

function warningsOf(c, origins) {
  const faults = c.copies.map(faultsOf);
  // Both origins of a pair know the same encoders, so what both report is one fault.
  const shared = text => c.copies.length > 1 && c.copies.every((copy, i) => copy.role && faults[i].includes(text));
  const out = [...new Set(c.copies.flatMap((copy, i) => faults[i].map(text => origins.length > 1 && !shared(text) ? `${host(copy.origin)}: ${text}` : text)))];
  if (c.state === 'live') {
    for (const o of origins) {
      const copy = c.copies.find(copy => copy.origin === o.origin);
      if (!copy) out.push('missing on ' + host(o.origin));
      else if (copy.state !== 'live') out.push(`${copy.state} on ${host(o.origin)}`);
    }
  }
  if (c.quality?.stalling > 1 && f.stallTone(f.stalling(c.quality)) === 'bad') out.push(`${f.count(c.quality.stalling)} players stall`);
  return out;
}

function faultsOf(c) {
  if (c.state === 'ended' || c.state === 'removed') return [];
  const out = [], e = c.encoder;
  if (c.shown === 'no input') out.push('no upload for ' + f.age(c.quiet));
  else for (const r of c.renditions) if (r.dead) out.push(`rendition ${r.name} has stopped`);
  if (c.failover && !c.complete) out.push(...failoverFaults(c.failover));
  if (e?.state === 'failing') out.push('the encoder fails');
  if (e?.state === 'on_air') {
    if (e.speed > 0 && e.speed < 0.9 && now() - Date.parse(e.since) > 30000) out.push(`the encoder is too slow (${e.speed.toFixed(2)}×)`);
    e.inputs.forEach((input, i) => {
      if (input.fault) out.push(`input ${i + 1} is ${input.fault}`);
      if (input.state === 'on_air' && i > 0) out.push(`backup input ${i + 1} is on air`);
    });
  }
  return out;
}

function failoverFaults({ encoders, on_backup, backup_lost }) {
  return [
    on_backup && `backup encoder ${encoderName(encoders.find(e => e.on_air))} is on air`,
    backup_lost && 'no backup is left',
    ...encoders.filter(e => e.health !== 'healthy').map(e => `encoder ${encoderName(e)} is ${e.health}`),
  ].filter(Boolean);
}

export const encoderName = e => e.name || '(no name)';
export const host = url => url.replace(/^\w+:\/\//, '');

// errorsOf returns the errors of encoders and inputs, which have no time, then those of players.
export function errorsOf(channels, audience) {
  const out = [];
  for (const c of channels.values()) {
    for (const { encoder: e } of c.copies) {
      if (e?.error) out.push({ channel: c.name, text: e.error, where: 'encoder' });
      e?.inputs.forEach((input, i) => input.error && input.error !== e.error && out.push({ channel: c.name, text: input.error, where: 'input ' + (i + 1) }));
    }
  }
  const players = (audience?.errors ?? []).map(e => ({ at: Date.parse(e.at), channel: e.channel, text: e.code, where: `player in ${e.network} on ${e.edge}` }));
  return [out, players];
}
