//! The bodies of this crate's fuzz targets.

use ottla_operations::{
    cluster_file::ClusterFile,
    records::{Filter, SearchKind, parse_time},
};

/// A file that can be read gives the same topics and rights after it is written and read again.
pub(crate) fn cluster_file(data: &[u8]) {
    let mut file = ClusterFile::default();
    if file.read("file", &String::from_utf8_lossy(data)).is_ok() {
        let text = file.to_yaml().expect("a state can be written");
        let mut again = ClusterFile::default();
        again.read("again", &text).expect("a written file is valid");
        assert_eq!((again.topics, again.acls), (file.topics, file.acls));
    }
}

/// The first line is a query, and also a time. The rest is the value of a record.
pub(crate) fn json_query(data: &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == b'\n');
    let query = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let value = parts.next().unwrap_or_default();
    assert!(
        parse_time(&query, 1 << 40)
            .ok()
            .is_none_or(|time| time >= 0)
    );
    match Filter::new(SearchKind::Json, &query) {
        Ok(filter) => {
            assert_eq!(filter.reading().is_none(), query.is_empty());
            for place in filter.marks_in_value(value) {
                let marked = serde_json::from_slice::<serde_json::Value>(&value[place]);
                assert!(marked.is_ok(), "a mark covers a whole JSON value");
            }
        }
        Err(error) => assert!(error.to_string().ends_with('.')),
    }
}
