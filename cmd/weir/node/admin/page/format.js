// Words figures, and judges them. What is not known is a dash.
import { h } from './dom.js';

const known = f => x => Number.isFinite(x) ? f(x) : '–';
const numbers = new Intl.NumberFormat('en');
const times = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });

export const count = known(n => numbers.format(n));
export const percent = known(f => f > 0 && f < 0.0005 ? '< 0.1 %' : (100 * f).toFixed(f > 0 && f < 0.1 ? 1 : 0) + ' %');
export const seconds = known(s => s.toFixed(s < 10 ? 1 : 0) + ' s');
export const bitrate = known(b => b >= 1e6 ? (b / 1e6).toFixed(1) + ' Mbit/s' : Math.round(b / 1e3) + ' kbit/s');
export const bytes = known(b => b >= 2 ** 30 ? (b / 2 ** 30).toFixed(1) + ' GiB' : (b / 2 ** 20).toFixed(b < 10 * 2 ** 20 ? 1 : 0) + ' MiB');
export const clock = known(ms => times.format(ms));
export const age = known(s => s < 120 ? Math.round(s) + ' s' : s < 7200 ? Math.round(s / 60) + ' min' : s < 172800 ? Math.round(s / 3600) + ' h' : Math.round(s / 86400) + ' days');
export const plural = (n, word) => `${count(n)} ${word}${n === 1 ? '' : 's'}`;
export const viewers = a => (a?.exact === false ? '≈ ' : '') + count(a?.viewers);

// stalling returns the share of reporting players that stalled in the last minute.
export const stalling = q => q?.reporting ? q.stalling / q.reporting : NaN;
export const stallTone = share => !(share >= 0) ? 'dim' : share >= 0.1 ? 'bad' : share >= 0.02 ? 'warn' : 'good';
export const startTone = s => s > 2 ? 'warn' : '';

// Columns for rows that have a quality. Only what is not good has a colour.
export const stallingColumn = {
  title: 'Stalling', kind: 'n',
  cell: r => h('span', stallTone(stalling(r.quality)).replace('good', ''), percent(stalling(r.quality))),
};
export const startColumn = {
  title: 'First frame', kind: 'n more',
  cell: r => h('span', startTone(r.quality?.first_frame), seconds(r.quality?.first_frame)),
};
