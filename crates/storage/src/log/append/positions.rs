//! The positions of the last appends to the newest segment.
//!
//! A consumer at the end of the log asks for the offset at which an append began, and for records up to
//! the high watermark, where another one began. Both positions are found here, without reading the
//! file.

/// The last appends to one segment.
#[derive(Debug, Default)]
pub(crate) struct AppendPositions {
    base: i64,
    /// Offset and position of each append: a ring whose oldest entry is at `oldest`.
    places: Vec<(i64, u64)>,
    oldest: usize,
}

impl AppendPositions {
    /// Notes that an append to the segment at `base` begins at `offset` and `position`.
    pub(crate) fn note(&mut self, base: i64, offset: i64, position: u64) {
        if self.base != base {
            self.clear();
            self.base = base;
        }
        match self.places.get_mut(self.oldest) {
            Some(place) if self.oldest + 1 == KEPT => {
                *place = (offset, position);
                self.oldest = 0;
            }
            Some(place) => {
                *place = (offset, position);
                self.oldest += 1;
            }
            None => self.push(offset, position),
        }
    }

    /// The position of the batch that begins at `offset`, in the segment at `base`.
    pub(crate) fn position_of(&self, base: i64, offset: i64) -> Option<u64> {
        let is_wanted = |place: &&(i64, u64)| self.base == base && place.0 == offset;
        self.places.iter().find(is_wanted).map(|place| place.1)
    }

    /// Forgets all positions, because the log was truncated.
    pub(crate) fn clear(&mut self) {
        self.places.clear();
        self.oldest = 0;
    }

    fn push(&mut self, offset: i64, position: u64) {
        self.places.push((offset, position));
        self.oldest = if self.places.len() == KEPT {
            0
        } else {
            self.places.len()
        };
    }
}

/// How many appends are remembered: 256 bytes for each partition that is written to.
const KEPT: usize = 16;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_positions_are_known() {
        let mut recent = AppendPositions::default();
        for offset in 0..40_i64 {
            recent.note(0, offset, offset.unsigned_abs() * 100);
        }
        for offset in 0..40_i64 {
            let expected = (offset >= 24).then_some(offset.unsigned_abs() * 100);
            assert_eq!(recent.position_of(0, offset), expected, "{offset}");
        }
        assert_eq!(recent.position_of(7, 39), None);
        recent.note(40, 40, 0);
        assert_eq!(recent.position_of(40, 40), Some(0));
        assert_eq!(recent.position_of(40, 39), None);
        recent.clear();
        assert_eq!(recent.position_of(40, 40), None);
    }
}
