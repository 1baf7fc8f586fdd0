export default function parseMovie(line) {
  const movie = JSON.parse(line);
  return { ...movie, year: new Date(movie['Release Date']).getFullYear() };
}
