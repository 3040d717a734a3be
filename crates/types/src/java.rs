//! Java's string hash, `HashMap` order and durations, on which Kafka's protocol, settings and tools depend.

/// The result of Java's `String.hashCode` for `text`.
#[must_use]
pub fn string_hash(text: &str) -> i32 {
    text.encode_utf16().fold(0_i32, |hash, unit| {
        hash.wrapping_mul(31).wrapping_add(i32::from(unit))
    })
}

/// Sorts `items` into the iteration order of a `new HashMap<>()` into which their keys were inserted one by one.
///
/// The keys must be distinct. Java may turn a bucket with more than eight keys into a tree, which is not imitated.
pub fn sort_like_hash_map<T>(items: &mut [T], key: impl Fn(&T) -> &str) {
    sort_by_hash_code(items, |item| string_hash(key(item)));
}

/// Like [`sort_like_hash_map`], for keys with any `hashCode`.
pub fn sort_by_hash_code<T>(items: &mut [T], hash_code: impl Fn(&T) -> i32) {
    let buckets = bucket_count(items.len());
    // The sort is stable, so keys in one bucket keep their insertion order.
    items.sort_by_cached_key(|item| bucket_index(hash_code(item), buckets));
}

/// The bucket of a key with this `hashCode`, in a `HashMap` with `buckets` buckets, a power of two.
#[must_use]
pub fn bucket_index(hash: i32, buckets: usize) -> usize {
    let hash = hash.cast_unsigned();
    usize::try_from(hash ^ (hash >> 16)).unwrap_or_default() & buckets.saturating_sub(1)
}

/// The number of buckets of a map that has grown to `len` keys: at least 16, and at most three quarters full.
fn bucket_count(len: usize) -> usize {
    let needed = len.saturating_mul(4).div_ceil(3);
    needed.max(16).next_power_of_two()
}

/// The milliseconds of a text that `Duration.parse` accepts, such as `P1DT2H3M4.5S`. It may be in any case, and
/// have a sign in front of the whole and of each part.
#[must_use]
pub fn duration_ms(text: &str) -> Option<i64> {
    let upper = text.to_ascii_uppercase();
    let (negative, rest) = match upper.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, upper.strip_prefix('+').unwrap_or(&upper)),
    };
    let rest = rest.strip_prefix('P')?;
    let (days, time) = match rest.split_once('T') {
        Some((days, time)) if !time.is_empty() => (days, time),
        Some(_) => return None,
        None => (rest, ""),
    };
    let mut total: i64 = 0;
    let mut parts = 0;
    if !days.is_empty() {
        total = days
            .strip_suffix('D')?
            .parse::<i64>()
            .ok()?
            .checked_mul(86_400_000)?;
        parts += 1;
    }
    let mut time = time;
    for (unit, scale) in [('H', 3_600_000), ('M', 60_000)] {
        if let Some((number, rest)) = time.split_once(unit) {
            total = total.checked_add(number.parse::<i64>().ok()?.checked_mul(scale)?)?;
            time = rest;
            parts += 1;
        }
    }
    if let Some(seconds) = time.strip_suffix('S') {
        total = total.checked_add(seconds_ms(seconds)?)?;
        time = "";
        parts += 1;
    }
    (time.is_empty() && parts > 0)
        .then_some(total)?
        .checked_mul(if negative { -1 } else { 1 })
}

fn seconds_ms(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    if fraction.len() > 9 || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let thousandths = format!("{fraction:0<3}").get(..3)?.parse::<i64>().ok()?;
    let base = whole.parse::<i64>().ok()?.checked_mul(1000)?;
    base.checked_add(if whole.starts_with('-') {
        -thousandths
    } else {
        thousandths
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order<const N: usize>(mut names: [&'static str; N]) -> [&'static str; N] {
        sort_like_hash_map(&mut names, |name| name);
        names
    }

    #[test]
    fn durations_are_read_as_iso_8601() {
        for (text, expected) in [
            ("P1DT2H3M4.5S", Some(93_784_500)),
            ("pt1h", Some(3_600_000)),
            ("-PT1H", Some(-3_600_000)),
            ("PT-1.25S", Some(-1_250)),
            ("pt-0,25s", Some(-250)),
            ("-PT1H-1M", Some(-3_540_000)),
            ("P1DT", None),
            ("P99999999999999999D", None),
            ("P1W", None),
            ("P1Y", None),
            ("PT", None),
            ("P", None),
            ("PT1M1H", None),
            ("foo", None),
        ] {
            assert_eq!(duration_ms(text), expected, "{text}");
        }
    }

    #[test]
    fn strings_hash_as_in_java() {
        assert_eq!(string_hash(""), 0);
        assert_eq!(string_hash("alpha"), 92_909_918);
        assert_eq!(string_hash("range"), 108_280_125);
        assert_eq!(string_hash("polygenelubricants"), i32::MIN);
    }

    #[test]
    fn assignors_have_the_order_in_which_apache_kafka_chooses_them() {
        assert_eq!(order(["range", "sticky"]), ["sticky", "range"]);
        assert_eq!(order(["range", "roundrobin"]), ["range", "roundrobin"]);
        assert_eq!(order(["cooperative-sticky", "range"])[0], "range");
        assert_eq!(order(["b", "m", "q"]), ["q", "b", "m"]);
    }

    #[test]
    fn colliding_keys_keep_their_insertion_order() {
        // "Aa" and "BB" have the same hash.
        assert_eq!(order(["BB", "a", "Aa"]), ["BB", "Aa", "a"]);
        assert_eq!(order(["Aa", "BB", "a"]), ["Aa", "BB", "a"]);
    }

    #[test]
    fn a_map_grows_when_it_is_three_quarters_full() {
        let grown = [0, 12, 13, 24, 25, 33, 340, 384, 385].map(bucket_count);
        assert_eq!(grown, [16, 16, 32, 32, 64, 64, 512, 512, 1024]);
    }
}
