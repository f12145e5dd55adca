// Keeps the edited configuration over a reload. It stays in this tab and ends with it, since it may have a password.

const KEY = 'quorate-draft';

/** readDraft returns {text, base} or null. base is the digest of the configuration that was edited. */
export function readDraft() {
  try {
    return JSON.parse(sessionStorage.getItem(KEY));
  } catch {
    return null;
  }
}

/** keepDraft stores a draft, or with null removes it. It returns false if the browser has no room or does not allow it. */
export function keepDraft(draft) {
  try {
    sessionStorage.removeItem(KEY);
    if (draft) sessionStorage.setItem(KEY, JSON.stringify(draft));
    return true;
  } catch {
    return false;
  }
}
