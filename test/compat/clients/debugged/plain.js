export default function double(n) {
  // Long enough for a profile.
  for (const end = performance.now() + 50; performance.now() < end;);
  return 2 * n;
}
