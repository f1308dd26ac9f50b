// What changes something. Each action asks first, in a dialog that names its object, and needs the admin token.
import { $, h, fill } from './dom.js';
import { ask, setToken } from './api.js';

const post = (path, body) => ask('api/v1/' + path, { method: 'POST', body });
const field = (label, attributes) => h('label', null, label, h('input', { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes }));
const choice = (label, name, options) => h('label', null, label, h('select', { name }, Object.entries(options).map(([value, text]) => h('option', { value }, text))));

// applied says which edges have applied a purge or a revocation.
function applied(what, { members = [], warning, unsaved }) {
  const late = members.filter(m => !m.applied).map(m => m.name);
  return [`${what} on ${members.length - late.length} of ${members.length} edges.`, late.length && `Not yet on ${late.join(', ')}.`, warning, unsaved].filter(Boolean).join(' ');
}

async function changeChannel(s, name, verb, done) {
  const said = await post(`${s.has('origins') ? 'origins/' : ''}channels/${encodeURIComponent(name)}/${verb}`);
  const failed = (said.origins ?? []).filter(o => o.error);
  if (failed.length) throw new Error(`Done on ${said.origins.length - failed.length} of ${said.origins.length} origins. ${failed.map(o => o.error).join('; ')}`);
  return `${name} is ${done}.`;
}

async function changeEdge(name, verb) {
  const said = await post(`cluster/members/${encodeURIComponent(name)}/${verb}`);
  return `${name} is ${verb}ed. ${said.warning ?? ''}`;
}

// Each returns {title, text, verb, fields, safe, run}. run gets the form's values and returns what was done.
export const actions = {
  unlock: () => ({ title: 'Unlock', text: 'The page keeps the token until you lock it or close this tab.', verb: 'Unlock', safe: true, run: () => 'Unlocked.' }),
  end: (s, name) => ({
    title: `End ${name}?`, verb: 'End channel', text: 'Its playlists end for all viewers, and uploads are refused until it is resumed.',
    run: () => changeChannel(s, name, 'end', 'ended'),
  }),
  resume: (s, name) => ({
    title: `Resume ${name}?`, verb: 'Resume channel', text: 'Uploads are accepted again.', safe: true,
    run: () => changeChannel(s, name, 'resume', 'resumed'),
  }),
  drain: (s, name) => ({
    title: `Drain ${name}?`, verb: 'Drain edge', run: () => changeEdge(name, 'drain'),
    text: 'It reports itself as not ready, so that new viewers go elsewhere, and serves those who stay.' +
      (s.cluster.members.some(m => m.name !== name && (m.state === 'alive' || m.state === 'other_zone')) ? '' : ' No other edge is alive.'),
  }),
  undrain: (s, name) => ({ title: `Undrain ${name}?`, verb: 'Undrain edge', text: 'It takes viewers and objects again.', safe: true, run: () => changeEdge(name, 'undrain') }),
  purge: (s, channel) => ({
    title: 'Purge', verb: 'Purge', text: 'All edges drop this from their caches, and fetch it anew from the origins.',
    fields: [
      choice('What', 'scope', { channel: 'A channel', url: 'A URL', prefix: 'A path and all below it', tag: 'A tag', everything: 'Everything (type "everything" below)' }),
      field('Name, URL, path or tag', { name: 'value', required: 'required', value: channel }),
      field('Only mark it as stale', { name: 'soft', type: 'checkbox' }),
    ],
    async run({ scope, value, soft }) {
      if (scope === 'everything' && value !== 'everything') throw new Error('Type "everything" to purge all that the edges have.');
      return applied('Purged', await post('purge', { [scope]: scope === 'everything' || value.trim(), soft: !!soft }));
    },
  }),
  revoke: () => ({
    title: 'Revoke tokens', verb: 'Revoke', text: 'All edges refuse these tokens, if they were signed until now.',
    fields: [
      choice('Whose', 'by', { subject: 'Of a customer (sub)', session: 'Of a session (sid)', token: 'One token, by its id (jti)', issuer: 'Of an issuer (iss)' }),
      field('Value', { name: 'value', required: 'required' }),
    ],
    run: async ({ by, value }) => applied('Revoked', await post('revocations', { [by]: value.trim() })),
  }),
};

async function unlock(token) {
  const wrong = new Error("This is not the token of this node's admin.token_file.");
  if (!/^[ -~]+$/.test(token)) throw wrong;
  const node = await ask('page/node', { as: 'Bearer ' + token }).catch(e => { throw e.status === 401 ? wrong : e; });
  if (!node.unlocked) throw wrong;
  setToken(token);
}

let toastTimer;

function toast(text) {
  fill($('toast'), text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => fill($('toast')), 10000);
}

// confirm opens the dialog of an action, with a field for the token while the page is locked. It calls
// changed after each attempt.
export function confirm(s, action, changed) {
  const dialog = $('dialog'), form = dialog.firstElementChild, possible = s.node?.token !== false, locked = !s.node?.unlocked;
  fill($('dialog-title'), action.title);
  fill($('dialog-text'), possible ? action.text : 'This node has no admin token, so nothing can be changed here. Set admin.token_file.');
  fill($('refused'));
  $('fields').replaceChildren(h('div', null, possible && [action.fields, locked && field('Admin token', { name: 'token', type: 'password', required: 'required' })]));
  Object.assign($('confirm'), { textContent: action.verb, className: action.safe ? 'primary' : 'danger', hidden: !possible, disabled: false });
  $('cancel').onclick = () => dialog.close();
  dialog.onclose = () => dialog.open || $('fields').replaceChildren();
  const submit = form.onsubmit = async event => {
    event.preventDefault();
    const values = Object.fromEntries(new FormData(form)), shown = () => dialog.open && form.onsubmit === submit;
    $('confirm').disabled = true;
    try {
      if (locked) await unlock(values.token.trim());
      toast(await action.run(values));
      if (shown()) dialog.close();
    } catch (e) {
      if (shown()) fill($('refused'), e.message);
      else toast(e.message);
    }
    if (shown()) $('confirm').disabled = false;
    changed();
  };
  dialog.showModal();
}
