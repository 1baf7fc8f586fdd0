// This script runs on every page of the site.

// The groups that most readers need are open in the menu until somebody closes them.
try {
  for (const group of ['Guides', 'Tooling', 'Production', 'Recipes', 'Reference'])
    localStorage[`tsd-accordion-${group}`] ??= 'true';
} catch {
  // Without storage the menu begins closed.
}

/** Makes overflowing tables and code blocks focusable, and marks them so that the styles can show a scroll hint. */
function markWhatScrolls() {
  for (const each of document.querySelectorAll('.scroller, pre, .tsd-signature')) {
    const scrolls = each.scrollWidth > each.clientWidth + 1;
    each.classList.toggle('scrolls', scrolls);
    each.classList.toggle('at-end', each.scrollLeft + each.clientWidth >= each.scrollWidth - 1);
    if (scrolls) each.tabIndex = 0;
    else each.removeAttribute('tabindex');
    if (!each.matches('.scroller')) continue;
    // A name, so that a screen reader says where the focus is.
    if (scrolls) each.setAttribute('role', 'region');
    else each.removeAttribute('role');
    each.ariaLabel = scrolls ? `Table: ${each.querySelector('tr').textContent.trim().replaceAll(/\s+/g, ' ')}` : null;
  }
}

document.addEventListener('DOMContentLoaded', () => {
  markWhatScrolls();
  addEventListener('resize', markWhatScrolls);
  document.fonts.ready.then(markWhatScrolls);
  document.addEventListener('toggle', markWhatScrolls, true);
  for (const each of document.querySelectorAll('.scroller, pre')) {
    each.addEventListener('scroll', markWhatScrolls, { passive: true });
  }
  showCurrentPage();
});

/** Scrolls the menu, which TypeDoc fills later, to the page that is shown. */
function showCurrentPage() {
  const menu = document.querySelector('.site-menu');
  const scrollToPage = () => {
    const page = menu.querySelector('a.current');
    if (!page) return false;
    const place = page.getBoundingClientRect();
    const { bottom, height } = menu.getBoundingClientRect();
    if (place.bottom > bottom) menu.scrollTop += place.bottom - bottom + height / 2;
    return true;
  };
  if (scrollToPage()) return;
  const filled = new MutationObserver(() => {
    if (scrollToPage()) filled.disconnect();
  });
  filled.observe(menu, { childList: true, subtree: true });
}

// TypeDoc opens the menu of a narrow screen only for mouse and touch events, so add keyboard support.
document.addEventListener('DOMContentLoaded', () => {
  const trigger = document.getElementById('tsd-toolbar-menu-trigger');
  const released = 'ontouchstart' in document.documentElement ? ['mouseup', 'touchend'] : ['mouseup'];
  trigger.addEventListener('click', ({ detail }) => {
    const byKeyboard = detail === 0;
    if (!byKeyboard) return;
    for (const type of released) trigger.dispatchEvent(new Event(type, { cancelable: true }));
    document.querySelector('.site-menu summary').focus();
  });
  document.addEventListener('keydown', ({ key }) => {
    if (key !== 'Escape' || !document.documentElement.classList.contains('has-menu')) return;
    document.querySelector('.overlay').dispatchEvent(new Event('mousedown', { bubbles: true }));
    trigger.focus();
  });
});

// TypeDoc passes the text of the search field to Lunr, whose query syntax makes "Ctrl-C" match every word that begins
// with a C, and rejects "node:stream". So the field reports its words without operators and single letters.
document.addEventListener('DOMContentLoaded', () => {
  const { get, set } = Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, 'value');
  // TypeDoc selects the text by its length, so the length must not change.
  const wordsOf = (text) => text.replaceAll(/\b\w(?=[-+])|(?<=[-+])\w\b|[-+:^~]/g, ' ');
  // The index has these digits. `search-topics.mjs` says why.
  const withWideDigits = (text) => text.replaceAll(/\d/g, (digit) => '０１２３４５６７８９'[digit]);
  Object.defineProperty(document.getElementById('tsd-search-input'), 'value', {
    get() {
      return withWideDigits(wordsOf(get.call(this)));
    },
    set,
  });
  // "No results found" repeats the query, and should show the digits that were typed.
  const status = document.getElementById('tsd-search-status');
  new MutationObserver(() => {
    const query = status.querySelector('strong');
    if (query) query.textContent = query.textContent.normalize('NFKC');
  }).observe(status, { childList: true });
});
