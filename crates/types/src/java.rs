//! Java's string hash and `HashMap` order, on which Kafka's protocol and the output of its tools depend.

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
    let buckets = bucket_count(items.len());
    // The sort is stable, so keys in one bucket keep their insertion order.
    items.sort_by_cached_key(|item| bucket_index(string_hash(key(item)), buckets));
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

#[cfg(test)]
mod tests {
    use super::*;

    fn order<const N: usize>(mut names: [&'static str; N]) -> [&'static str; N] {
        sort_like_hash_map(&mut names, |name| name);
        names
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
