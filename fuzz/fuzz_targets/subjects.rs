//! Each line is a request (`METHOD PATH BODY`), or a record of `_schemas` (`RECORD KEY VALUE`).
#![no_main]

use ottla_schemas::subjects::{Request, Subjects, Unrestricted};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let mut subjects = Subjects::default();
    for line in text.lines() {
        let mut words = line.splitn(3, ' ');
        let (first, second) = (words.next().unwrap_or(""), words.next().unwrap_or(""));
        let rest = words.next().map(str::as_bytes);
        if first == "RECORD" {
            let count = subjects.version_count();
            let is_refused = subjects.apply(second.as_bytes(), rest, 0).is_err();
            assert!(!is_refused || subjects.version_count() == count);
        } else if let Ok(request) = Request::parse(first, second, rest.unwrap_or_default()) {
            for record in subjects.answer(&request, &Unrestricted).records {
                let applied = subjects.apply(&record.key, record.value.as_deref(), 0);
                applied.expect("the registry reads its own records");
            }
        }
    }
});
