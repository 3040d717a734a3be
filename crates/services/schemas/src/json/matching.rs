//! Pairs the branches of two combined schemas.

use std::collections::VecDeque;

/// Whether each of `few` branches can have its own partner among `many`, where `fits(a, b)` tells which pairs are possible.
///
/// Branches in the same position are tried first, so an unchanged list takes one question per branch. The others get a
/// partner along an augmenting path.
pub(super) fn is_complete<E>(
    few: usize,
    many: usize,
    mut fits: impl FnMut(usize, usize) -> Result<bool, E>,
) -> Result<bool, E> {
    let mut owners = vec![None; many];
    let mut partners = vec![None; few];
    for branch in 0..few.min(many) {
        if fits(branch, branch)? {
            owners[branch] = Some(branch);
            partners[branch] = Some(branch);
        }
    }
    for start in 0..few {
        if partners[start].is_some() {
            continue;
        }
        // The branch from which the search reached each candidate.
        let mut reached = vec![None; many];
        let mut queue = VecDeque::from([start]);
        let mut free = None;
        while let (None, Some(branch)) = (free, queue.pop_front()) {
            // The whole row is asked for, since an answer may be provisional and each retry starts over.
            for candidate in 0..many {
                if fits(branch, candidate)? && reached[candidate].is_none() {
                    reached[candidate] = Some(branch);
                    match owners[candidate] {
                        Some(owner) => queue.push_back(owner),
                        None => free = free.or(Some(candidate)),
                    }
                }
            }
        }
        if free.is_none() {
            return Ok(false);
        }
        while let Some((candidate, branch)) = free.and_then(|at| Some((at, reached[at]?))) {
            owners[candidate] = Some(branch);
            free = partners[branch].replace(candidate);
        }
    }
    Ok(true)
}
