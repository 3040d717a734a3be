//! The places of a search's matches, and their places in other forms of the same bytes.

use std::ops::Range;

pub(super) type Places = [Range<usize>];

pub(super) fn covers(places: &Places, at: usize) -> bool {
    places.iter().any(|it| it.contains(&at))
}

/// The places within the bytes from `start` on.
pub(super) fn shifted(places: &Places, start: usize) -> Vec<Range<usize>> {
    let places = places.iter();
    places
        .map(|it| it.start.saturating_sub(start)..it.end.saturating_sub(start))
        .collect()
}

/// The places within `indented`, which differs from `bytes` only in white space.
pub(super) fn indented(places: &Places, bytes: &[u8], indented: &str) -> Vec<Range<usize>> {
    fn visible(bytes: &[u8]) -> impl Iterator<Item = usize> {
        (0..bytes.len()).filter(|at| !bytes[*at].is_ascii_whitespace())
    }
    let end = places.iter().map(|it| it.end).max().unwrap_or(0);
    let mut moved: Vec<Option<Range<usize>>> = vec![None; places.len()];
    for (from, to) in visible(bytes)
        .take_while(|at| *at < end)
        .zip(visible(indented.as_bytes()))
    {
        for (_, moved) in places
            .iter()
            .zip(&mut moved)
            .filter(|it| it.0.contains(&from))
        {
            moved.get_or_insert(to..to).end = to + 1;
        }
    }
    moved.into_iter().flatten().collect()
}
