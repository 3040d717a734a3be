//! Search, order and paging of a table, kept in the query fields `q`, `sort` and `page`.

use std::cmp::Ordering;

use askama::{Template, filters::HtmlSafe};

use crate::{
    form::Fields,
    format::{self, Number},
    urls,
    visit::Visit,
};

const ROWS_PER_PAGE: usize = 50;

/// The state of one table.
///
/// ```text
/// let mut list = visit.listing("name");
/// rows.retain(|row| list.matches(&row.name));
/// list.sort(&mut rows, |row, column| match column {
///     "lag" => SortKey::number(row.lag),
///     _ => SortKey::Text(&row.name),
/// });
/// let rows = list.page(rows);
/// ```
///
/// The template uses `{{ list.search("Search groups") }}`, `{{ list.column("name", "Group") }}`,
/// `{{ list.number("lag", "Lag") }}` and `{{ list.pager() }}`.
pub(crate) struct Listing {
    path: String,
    query: Fields,
    /// The words of the search, in lower case.
    words: Vec<String>,
    column: String,
    descending: bool,
    page: usize,
    total: usize,
}

/// The value by which a row is sorted. An unknown number is less than all others.
#[derive(PartialEq, PartialOrd)]
pub(crate) enum SortKey<'a> {
    Number(Option<f64>),
    Text(&'a str),
}

impl SortKey<'_> {
    pub(crate) fn number(number: impl Number) -> Self {
        Self::Number(number.value())
    }
}

impl Visit {
    /// The search, order and page that the URL asks for. `default_order` is a column, with `-` before it to descend.
    pub(crate) fn listing(&self, default_order: &str) -> Listing {
        Listing::new(&self.path, &self.query, default_order)
    }
}

impl Listing {
    pub(crate) fn new(path: &str, query: &Fields, default_order: &str) -> Self {
        let order = query.get("sort").unwrap_or(default_order);
        let page = query.get("page").and_then(|it| it.parse().ok());
        Self {
            path: path.to_owned(),
            query: query.clone(),
            words: query
                .text("q")
                .split_whitespace()
                .take(16)
                .map(str::to_lowercase)
                .collect(),
            column: order.trim_start_matches('-').to_owned(),
            descending: order.starts_with('-'),
            page: page.unwrap_or(1),
            total: 0,
        }
    }

    pub(crate) const fn is_searching(&self) -> bool {
        !self.words.is_empty()
    }

    pub(crate) fn is_sorted_by(&self, column: &str) -> bool {
        self.column == column
    }

    /// Whether `text` contains each word of the search, in any case.
    pub(crate) fn matches(&self, text: &str) -> bool {
        !self.is_searching() || {
            let text = text.to_lowercase();
            self.words.iter().all(|word| text.contains(word))
        }
    }

    /// Sorts by the chosen column. Equal rows keep their order.
    pub(crate) fn sort<T>(&self, rows: &mut [T], key: impl for<'a> Fn(&'a T, &str) -> SortKey<'a>) {
        let keys: Vec<_> = rows.iter().map(|row| key(row, &self.column)).collect();
        let mut order = self.order(&keys);
        drop(keys);
        for place in 0..rows.len() {
            // A row from an earlier place has been swapped away, to the place that is recorded there.
            while order[place] < place {
                order[place] = order[order[place]];
            }
            rows.swap(place, order[place]);
        }
    }

    /// The indexes of `keys` in sorted order. This is not generic, so that all tables share one copy of the sort.
    fn order(&self, keys: &[SortKey<'_>]) -> Vec<usize> {
        let mut indexes: Vec<_> = (0..keys.len()).collect();
        indexes.sort_by(|left, right| {
            let order = keys[*left].partial_cmp(&keys[*right]);
            let order = order.unwrap_or(Ordering::Equal);
            if self.descending {
                order.reverse()
            } else {
                order
            }
        });
        indexes
    }

    /// The rows of the chosen page, or of the last one if there are fewer.
    pub(crate) fn page<T>(&mut self, rows: Vec<T>) -> Vec<T> {
        self.total = rows.len();
        self.page = self.page.clamp(1, self.pages());
        rows.into_iter()
            .skip(self.skipped())
            .take(ROWS_PER_PAGE)
            .collect()
    }

    fn pages(&self) -> usize {
        self.total.div_ceil(ROWS_PER_PAGE).max(1)
    }

    const fn skipped(&self) -> usize {
        self.page.saturating_sub(1) * ROWS_PER_PAGE
    }

    /// The fields of the URL other than `name`, without those that a new view resets.
    fn fields_without<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.query.iter().filter(move |(it, _)| {
            ![name, "page", "done", crate::guard::REFUSED_FIELD].contains(it)
        })
    }

    /// The URL of the first page with the field `name` replaced, or removed if `value` is empty.
    pub(crate) fn link(&self, name: &str, value: &str) -> String {
        let field = (!value.is_empty()).then_some((name, value));
        urls::with_query(&self.path, self.fields_without(name).chain(field))
    }

    /// The `<th>` of a column of text.
    pub(crate) fn column<'a>(&self, column: &str, label: &'a str) -> Heading<'a> {
        self.heading(column, label, false)
    }

    /// The `<th>` of a column of numbers, which first sorts in descending order. Its cells have the class `num`.
    pub(crate) fn number<'a>(&self, column: &str, label: &'a str) -> Heading<'a> {
        self.heading(column, label, true)
    }

    fn heading<'a>(&self, column: &str, label: &'a str, is_number: bool) -> Heading<'a> {
        let is_current = self.column == column;
        let descend = if is_current {
            !self.descending
        } else {
            is_number
        };
        let sign = if descend { "-" } else { "" };
        Heading {
            label,
            is_number,
            link: self.link("sort", &format!("{sign}{column}")),
            order: is_current.then_some(if self.descending {
                "descending"
            } else {
                "ascending"
            }),
        }
    }

    /// The search box. While the visitor types, it updates the elements with `data-results` and an id.
    pub(crate) const fn search<'a>(&'a self, label: &'a str) -> Search<'a> {
        Search { list: self, label }
    }

    /// The number of rows, and links to the neighbouring pages.
    pub(crate) fn pager(&self) -> Pager {
        let link = |page: usize| {
            (1..=self.pages())
                .contains(&page)
                .then(|| self.link("page", &page.to_string()))
        };
        Pager {
            first: self.skipped() + 1,
            last: self.total.min(self.skipped() + ROWS_PER_PAGE),
            total: self.total,
            previous: link(self.page.saturating_sub(1)),
            next: link(self.page.saturating_add(1)),
        }
    }
}

#[derive(Template)]
#[template(path = "ui/heading.html")]
pub(crate) struct Heading<'a> {
    label: &'a str,
    is_number: bool,
    link: String,
    order: Option<&'static str>,
}

#[derive(Template)]
#[template(path = "ui/search.html")]
pub(crate) struct Search<'a> {
    list: &'a Listing,
    label: &'a str,
}

#[derive(Template)]
#[template(path = "ui/pager.html")]
pub(crate) struct Pager {
    first: usize,
    last: usize,
    total: usize,
    previous: Option<String>,
    next: Option<String>,
}

impl HtmlSafe for Heading<'_> {}
impl HtmlSafe for Search<'_> {}
impl HtmlSafe for Pager {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_rows_keep_their_order_in_both_directions() {
        for (order, expected) in [
            ("n", [3, 1, 12, 10, 25, 21]),
            ("-n", [25, 21, 12, 10, 3, 1]),
        ] {
            let mut rows: [usize; 6] = [12, 25, 3, 10, 1, 21];
            let list = Listing::new("/t", &Fields::decode(b""), order);
            list.sort(&mut rows, |row, _| SortKey::number(row / 10));
            assert_eq!(rows, expected, "{order}");
        }
    }

    #[test]
    fn a_page_beyond_the_end_is_the_last_and_links_keep_the_search() {
        let query = Fields::decode(b"q=A+%26&sort=-n&page=99&done=x");
        let mut list = Listing::new("/t", &query, "n");
        assert!(list.matches("b&a") && !list.matches("a"));
        let mut rows: Vec<usize> = (0..52).collect();
        list.sort(&mut rows, |row, _| SortKey::number(row));
        assert_eq!(list.page(rows), [1, 0]);
        let pager = list.pager();
        assert_eq!(pager.previous.as_deref(), Some("/t?q=A+%26&sort=-n&page=1"));
        assert_eq!(pager.next, None);
    }
}
