// The form that adds a service from a template or from the metadata of an agent, through the same plan as the editor.
import { h, patch } from './dom.js';
import { capital } from './format.js';
import { apply, canApply, makePlan, planView, refused } from './plan.js';
import { ask, live, load } from './store.js';
import { card, empty, heading, icon, loaded, tag } from './widgets.js';

/** So many agents are listed at once, and so many optional parameters are shown without unfolding. */
const AGENTS = 24;
const OPTIONAL = 4;

const blank = () => ({ word: '', template: '', agent: '', id: '', group: '', values: {}, plan: null, busy: false, added: '', turn: {} });

function picker({ templates, agents }, form, change) {
  const word = form.word.trim().toLowerCase();
  const matching = agents.filter(name => name.toLowerCase().includes(word));
  return [
    card('From a template', null, h('div.body.picks', templates.map(t =>
      h('button.pick', { onclick: () => change({ template: t.name }), 'data-key': t.name }, h('span', h('b', t.name), tag(t.category)), h('span.soft', capital(t.help)))))),
    card('From an agent', h('input', { id: 'find', type: 'search', placeholder: 'Search agents', 'aria-label': 'Search agents', oninput: e => change({ word: e.target.value }) }),
      matching.length ? h('div.body.picks', matching.slice(0, AGENTS).map(agent =>
        h('button.pick', { onclick: () => change({ agent }), 'data-key': agent }, h('code', agent)))) : empty(`No agent on ${live.view.node} matches.`),
      matching.length > AGENTS && h('footer.soft', `${matching.length - AGENTS} more: type a part of the name.`)),
  ];
}

function field(f, set) {
  const options = f.options ?? (f.type === 'boolean' ? ['true', 'false'] : null);
  const common = { name: f.name, required: !!f.required, oninput: e => set(e.target.value) };
  const hint = f.secret ? 'ref:store:NAME, or the password' : f.default ? `Default: ${f.default}` : f.example && `For example ${f.example}`;
  return h('label.field', { title: f.more, 'data-key': f.name }, h('span', f.label ?? f.name, f.required && h('span.soft', ' (required)')),
    options ? h('select', common, h('option', { value: '' }, hint || 'Not set'), options.map(text => h('option', text)))
      : h('input', common, { type: f.secret ? 'password' : 'text', placeholder: hint, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }),
    f.help && h('small.soft', capital(f.help)));
}

function fields(about, form, change) {
  const edit = values => change({ ...values, plan: null, turn: {} });
  const parameter = f => field(f, value => edit({ values: { ...form.values, [f.name]: value } }));
  const optional = about.fields.filter(f => !f.required);
  const groups = form.agent ? live.view.status.resources.filter(r => r.kind === 'group').map(r => r.id) : [];
  return h('div.body', h('p.soft', capital(about.help)),
    h('div.fields',
      field({ name: 'id', label: 'Name', required: true, example: 'web', help: 'Letters, digits, dot, dash and underscore' }, id => edit({ id: id.trim() })),
      groups.length > 0 && field({ name: 'group', label: 'Group', options: groups, help: 'It becomes the last member' }, group => edit({ group })),
      about.fields.filter(f => f.required).map(parameter), optional.length <= OPTIONAL && optional.map(parameter)),
    optional.length > OPTIONAL && h('details', h('summary', `${optional.length} optional parameters`), h('div.fields', optional.map(parameter))));
}

async function preview(form, change) {
  const { id, template, agent, values, group, turn } = form;
  const plan = await ask('/api/definition/add', { id, template, agent, values, group }).then(makePlan, refused);
  if (form.turn === turn) change({ plan });
}

async function add(form, change) {
  change({ busy: true });
  change(await apply(form.plan).then(() => ({ ...blank(), added: form.id }), error => ({ busy: false, plan: refused(error) })));
}

function details(about, form, change) {
  const onsubmit = event => {
    event.preventDefault();
    preview(form, change);
  };
  return h('form.columns.wide', { onsubmit, 'data-key': form.template || form.agent },
    card(form.template || form.agent, h('button', { type: 'button', onclick: () => change(blank()) }, 'Choose another'),
      loaded(about, data => fields(data, form, change))),
    h('section.card.plan', h('header', h('h2', 'Plan')),
      h('div.body', { id: 'editplan', 'aria-live': 'polite' },
        live.view.looks && h('p.callout.info', icon('info'), h('span', live.view.looks)),
        form.plan ? planView(form.plan) : h('p.soft', 'Fill in the form, then preview what would be added and where it would start.')),
      h('footer', h('button', 'Preview changes'),
        h('button.primary', { type: 'button', disabled: !canApply(form.plan) || form.busy || !!live.view.looks, onclick: () => add(form, change) }, 'Add service'))));
}

export default function view(root) {
  const form = blank();
  const change = values => {
    Object.assign(form, values);
    live.redraw();
  };
  const about = catalog => form.agent ? load('/api/agent?name=' + encodeURIComponent(form.agent), '')
    : { data: catalog.templates.find(t => t.name === form.template) };
  return () => patch(root,
    heading({ crumb: ['/configuration', 'Configuration'], title: 'Add a service',
      text: 'This changes only the configuration of the cluster. The software must be installed on the nodes.' }),
    form.added && h('p.callout.ok', { id: 'added', role: 'status', 'data-key': 'added' }, icon('ok'),
      h('span', `${form.added} was added. `, h('a', { href: '/service/' + encodeURIComponent(form.added) }, `Open ${form.added}`))),
    loaded(load('/api/catalog', ''), catalog => form.template || form.agent ? details(about(catalog), form, change) : picker(catalog, form, change)));
}
