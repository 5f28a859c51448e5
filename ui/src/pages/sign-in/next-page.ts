/** Return the path to open after signing in. Everything but a page of this application becomes the first page. */
export function nextPage(next: string, origin: string): string {
  try {
    const { origin: target, pathname, search } = new URL(next, origin);
    // Browsers read a path that begins with two slashes as another host.
    const isPage = target === origin && pathname.startsWith("/") && !/^\/(\/|sign-in|api\/)/.test(pathname);
    return isPage ? pathname + search : "/";
  } catch {
    return "/";
  }
}
