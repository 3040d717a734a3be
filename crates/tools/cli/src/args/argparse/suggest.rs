//! The names that argparse4j suggests after "Did you mean:".

/// Costs of the edits that turn the typed name into a known one. Swapping two neighbours is free.
const REPLACE: usize = 2;
const INSERT: usize = 1;
const DELETE: usize = 4;
/// The highest cost of a name that is suggested.
const LIMIT: usize = 6;

/// The names that are closest to `typed`, sorted. Their leading dashes do not count.
pub(super) fn closest(
    typed: &str,
    names: impl IntoIterator<Item = &'static str>,
) -> Vec<&'static str> {
    let rate = |name: &'static str| (distance(typed, name.trim_start_matches('-')), name);
    let mut rated: Vec<_> = names.into_iter().map(rate).collect();
    rated.sort_unstable();
    let best = rated.first().map_or(0, |(cost, _)| LIMIT.min(*cost));
    rated.retain(|(cost, _)| *cost == best);
    rated.into_iter().map(|(_, name)| name).collect()
}

/// A weighted edit distance, in which leading characters that are left out cost 1 each.
fn distance(typed: &str, name: &str) -> usize {
    if name.starts_with(typed) {
        return 0;
    }
    let typed: Vec<char> = typed.chars().collect();
    let name: Vec<char> = name.chars().collect();
    let mut older = Vec::new();
    let mut previous: Vec<usize> = (0..=name.len()).collect();
    for (i, &have) in typed.iter().enumerate() {
        let mut row = vec![i + 1];
        for (j, &want) in name.iter().enumerate() {
            let mut cost = previous[j] + if have == want { 0 } else { REPLACE };
            if have != want && i > 0 && j > 0 && typed[i - 1] == want && name[j - 1] == have {
                cost = cost.min(older[j - 1]);
            }
            row.push(cost.min(previous[j + 1] + DELETE).min(row[j] + INSERT));
        }
        older = std::mem::replace(&mut previous, row);
    }
    previous[name.len()]
}
