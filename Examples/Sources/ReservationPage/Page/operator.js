// What an operator sees: everything at one glance, once in a second.
import { read, Refusal, write } from './api.js';
import { $, admin, explain, session } from './operator-common.js';
import { paintItems } from './operator-items.js';
import { beginSearch, search } from './operator-search.js';
import { phrase, results, t, translate } from './operator-words.js';
import { language } from './words.js';

let timer = null;

function show(isIn) {
  $('login').hidden = isIn;
  $('board').hidden = !isIn;
}

function paintInvariants(report) {
  const box = $('invariant');
  box.classList.toggle('good', report?.clean === true);
  box.classList.toggle('broken', report?.clean === false);
  $('invariant-text').textContent = !report ? '–' : report.clean ? t.allHold : phrase.broken(`${report.findings.length}${report.more ? '+' : ''}`);
  if (report) $('invariant-note').textContent = phrase.checked(report.buckets, report.reservations, new Date(report.checkedAt).toLocaleTimeString(language));
}

function paintRush(rush) {
  const isRunning = rush.state === 'running';
  $('rush-start').disabled = isRunning;
  $('rush-line').textContent = isRunning ? phrase.rushRunning(rush) : rush.state === 'failed' ? phrase.rushFailed(rush.reason) : rush.state === 'done' ? t.rushDone : '';
  const list = $('rush-result');
  list.replaceChildren();
  if (rush.state !== 'done') return;
  for (const [key, label] of Object.entries(results)) {
    if (rush[key] === undefined) continue;
    const box = document.createElement('div');
    if (['oversell', 'lost', 'duplicates', 'findings'].includes(key)) box.className = rush[key] === 0 ? 'zero' : 'wrong';
    const term = document.createElement('dt');
    term.textContent = label;
    const value = document.createElement('dd');
    value.textContent = key === 'findings' && rush.moreFindings ? `${rush[key]}+` : rush[key];
    box.append(term, value);
    list.append(box);
  }
}

function paintLines(lines) {
  $('waiting').textContent = lines.reduce((sum, line) => sum + line.waiting, 0);
  $('waiting-note').textContent = phrase.lag(Math.max(0, ...lines.map(line => line.oldestSeconds)));
}

async function look() {
  clearTimeout(timer);
  try {
    const view = await admin('GET', 'overview');
    write('sessionStorage', 'operator', JSON.stringify(session.token));
    if ($('board').hidden) search();
    show(true);
    $('live').classList.add('on');
    $('live-text').textContent = `${t.live} · ${view.store}`;
    $('stale').textContent = view.staleFencesRefused;
    $('retries').textContent = view.retries;
    $('listeners').textContent = view.listeners;
    paintInvariants(view.invariants);
    paintLines(view.lines);
    paintItems(view.items);
    paintRush(view.rush);
  } catch (error) {
    $('live').classList.remove('on');
    if (error instanceof Refusal && [401, 403, 404].includes(error.problem.status)) {
      show(false);
      $('live-text').textContent = '';
      $('login-error').textContent = error.problem.status === 404 ? t.noAdmin : session.token ? t.wrongToken : '';
      $('token').focus();
      return;
    }
    $('live-text').textContent = t.lost;
  }
  timer = setTimeout(look, 1000);
}

translate();
beginSearch();
session.token = read('sessionStorage', 'operator') ?? '';
document.title = `${t.operatorTitle} · ${t.eyebrow}`;
if (location.hash.length > 1) {
  session.token = decodeURIComponent(location.hash.slice(1));
  // Nobody is to read it over a shoulder. The browser's history keeps it all the same: only a demonstration's token comes this way.
  history.replaceState(null, '', location.pathname);
}
$('login').addEventListener('submit', event => {
  event.preventDefault();
  session.token = $('token').value.trim();
  look();
});
$('audit').addEventListener('click', async () => {
  $('audit').disabled = true;
  $('audit-note').textContent = t.auditNote;
  try {
    paintInvariants(await admin('GET', 'invariants'));
  } catch (error) {
    $('audit-note').textContent = explain(error);
  }
  $('audit').disabled = false;
});
$('rush').addEventListener('submit', async event => {
  event.preventDefault();
  $('rush-error').textContent = '';
  const number = id => Number($(id).value);
  try {
    const body = { item: $('rush-item').value, units: number('rush-units'), buyers: number('rush-buyers'), seconds: number('rush-seconds') };
    paintRush(await admin('POST', 'rush', { body }));
  } catch (error) {
    $('rush-error').textContent = explain(error);
  }
});
if (!session.token) show(false);
look();
