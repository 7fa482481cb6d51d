'use strict';
// If scripts are enabled, parts of the page are refreshed as the operator reports changes, and times are shown as
// relative ages. Otherwise the page reloads itself.
(() => {
  const parts = document.getElementById('parts');
  const live = document.getElementById('live');
  const news = document.getElementById('news');
  const retryMs = 15000;
  const agesMs = 10000;
  const units = [['day', 86400], ['hour', 3600], ['minute', 60], ['second', 1]];
  const relative = new Intl.RelativeTimeFormat('en', { numeric: 'always', style: 'long' });

  function showAges() {
    for (const time of document.querySelectorAll('time')) {
      time.title ||= time.textContent;
      const seconds = Math.round((Date.parse(time.dateTime) - Date.now()) / 1000);
      const [unit, size] = units.find(each => Math.abs(seconds) >= each[1]) ?? units[3];
      time.textContent = relative.format(Math.trunc(seconds / size), unit);
    }
  }

  function partsById() {
    return new Map([...parts.children].map(part => [part.dataset.part, part]));
  }

  // Keyboard focus and table scroll positions are lost when an element is replaced, and even when it is only
  // moved.
  function remember() {
    const focused = parts.contains(document.activeElement) ? document.activeElement.id : '';
    const scrolled = [...parts.querySelectorAll('.scroll')].map(each => [each.id, each.scrollLeft]);
    return () => {
      for (const [id, left] of scrolled) {
        const same = document.getElementById(id);
        if (same && same.scrollLeft !== left) same.scrollLeft = left;
      }
      if (focused && document.activeElement.id !== focused) {
        document.getElementById(focused)?.focus({ preventScroll: true });
      }
    };
  }

  // A section stays as the reader left it, but opens when it becomes the only cluster. It closes again when another
  // one appears, unless the reader is in it.
  function replace(old, fresh) {
    for (const details of old.querySelectorAll('details')) {
      const same = [...fresh.querySelectorAll('details')].find(each => each.id === details.id);
      if (!same) continue;
      if (same.dataset.attention === details.dataset.attention) same.open = details.open;
      else same.open ||= details.open && details.contains(document.activeElement);
    }
    old.replaceWith(fresh);
  }

  function update({ order, changed }) {
    const restore = remember();
    const known = partsById();
    const said = [];
    for (const html of changed) {
      const template = document.createElement('template');
      template.innerHTML = html;
      const fresh = template.content.firstElementChild;
      const old = known.get(fresh.dataset.part);
      if (old?.dataset.mark === fresh.dataset.mark) continue;
      known.set(fresh.dataset.part, fresh);
      if (old?.dataset.news !== fresh.dataset.news) said.push(`${fresh.dataset.part}: ${fresh.dataset.news}`);
      if (old) replace(old, fresh);
    }
    order.forEach((id, place) => {
      const part = known.get(id);
      if (part && parts.children[place] !== part) parts.insertBefore(part, parts.children[place] ?? null);
    });
    while (parts.children.length > order.length) parts.lastElementChild.remove();
    restore();
    if (said.length > 0) news.textContent = said.join('. ');
    showAges();
  }

  function connect() {
    const source = new EventSource('events');
    source.onopen = () => { live.textContent = 'Live'; };
    source.addEventListener('parts', event => update(JSON.parse(event.data)));
    source.onerror = () => {
      live.textContent = 'Not live: reconnecting';
      if (source.readyState === EventSource.CLOSED) setTimeout(connect, retryMs);
    };
  }

  showAges();
  setInterval(showAges, agesMs);
  connect();
})();
