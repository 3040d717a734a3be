//! The state that the keys of `ottla top` change: the focus, the filters, the selected rows and the open row.
//!
//! A selection follows its row's subject, since each update may change the order of the rows.

use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::tables::{Order, Subject, Table};
use crate::shared::runtime::INTERRUPTED;

/// The index of the open row's table, after the three tables of the overview.
pub(super) const DETAILS: usize = 3;
const MAX_FILTER_BYTES: usize = 255;
const PAGE_ROWS: isize = 10;

/// The receiver of the next key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Tables,
    Filter,
    Help,
}

/// The state of one table.
#[derive(Debug, Default)]
pub(super) struct Pane {
    pub(super) filter: String,
    selected: Option<Subject>,
}

impl Pane {
    /// The index of the selected row. Without a selection, or if its row is gone, that is the first row.
    pub(super) fn selection(&self, table: &Table) -> usize {
        let is_selected = |subject| Some(subject) == self.selected.as_ref();
        table
            .rows
            .iter()
            .position(|row| is_selected(&row.subject))
            .unwrap_or(0)
    }

    fn select_by(&mut self, rows: isize, table: &Table) {
        let row = table
            .rows
            .get(self.selection(table).saturating_add_signed(rows));
        self.selected = row
            .or_else(|| table.rows.last())
            .map(|it| it.subject.clone());
    }
}

#[derive(Debug)]
pub(super) struct Navigation {
    pub(super) mode: Mode,
    pub(super) order: Order,
    /// The subject whose partitions are shown in place of the overview.
    pub(super) opened: Option<Subject>,
    pub(super) panes: [Pane; DETAILS + 1],
    overview_focus: usize,
}

impl Navigation {
    pub(super) fn new() -> Self {
        Self {
            mode: Mode::Tables,
            order: Order::Busiest,
            opened: None,
            panes: Default::default(),
            overview_focus: 1,
        }
    }

    /// The index of the pane that the keys act on.
    pub(super) const fn focus(&self) -> usize {
        if self.opened.is_some() {
            DETAILS
        } else {
            self.overview_focus
        }
    }

    /// Handles a key for `table`, which has the focus. Returns the exit code if the key ends the view.
    pub(super) fn press(&mut self, key: KeyEvent, table: &Table) -> Option<i32> {
        if key.modifiers.contains(KeyModifiers::CONTROL) {
            return (key.code == KeyCode::Char('c')).then_some(INTERRUPTED);
        }
        let is_open = self.opened.is_some();
        let pane = &mut self.panes[self.focus()];
        match (self.mode, key.code) {
            (Mode::Help, _) | (Mode::Filter, KeyCode::Enter) => self.mode = Mode::Tables,
            (Mode::Filter, KeyCode::Char(letter)) => {
                pane.filter
                    .extend((pane.filter.len() < MAX_FILTER_BYTES).then_some(letter));
            }
            (Mode::Filter, KeyCode::Backspace) => drop(pane.filter.pop()),
            (mode, KeyCode::Esc) if mode == Mode::Filter || !pane.filter.is_empty() => {
                pane.filter.clear();
                self.mode = Mode::Tables;
            }
            (_, KeyCode::Down | KeyCode::Char('j')) => pane.select_by(1, table),
            (_, KeyCode::Up | KeyCode::Char('k')) => pane.select_by(-1, table),
            (_, KeyCode::PageDown) => pane.select_by(PAGE_ROWS, table),
            (_, KeyCode::PageUp) => pane.select_by(-PAGE_ROWS, table),
            (_, KeyCode::Home) => pane.selected = None,
            (_, KeyCode::End) => pane.select_by(isize::MAX, table),
            (Mode::Tables, KeyCode::Esc | KeyCode::Left | KeyCode::Backspace) if is_open => {
                self.opened = None
            }
            (_, KeyCode::Char('q') | KeyCode::Esc) => return Some(0),
            (Mode::Tables, KeyCode::Enter | KeyCode::Right) if !is_open => {
                pane.select_by(0, table);
                self.opened = pane.selected.clone();
                self.panes[DETAILS] = Pane::default();
            }
            (Mode::Tables, KeyCode::Tab) if !is_open => {
                self.overview_focus = (self.overview_focus + 1) % DETAILS
            }
            (Mode::Tables, KeyCode::BackTab) if !is_open => {
                self.overview_focus = (self.overview_focus + DETAILS - 1) % DETAILS
            }
            (_, KeyCode::Char('/')) => self.mode = Mode::Filter,
            (_, KeyCode::Char('?')) => self.mode = Mode::Help,
            (_, KeyCode::Char('s')) if self.order == Order::Name => self.order = Order::Busiest,
            (_, KeyCode::Char('s')) => self.order = Order::Name,
            _ => {}
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::{super::tables::Row, *};

    /// Types `keys` while the table has `topics`, and returns the exit code if a key ended the view.
    fn type_keys(navigation: &mut Navigation, keys: &str, topics: &[&str]) -> Option<i32> {
        keys.chars().find_map(|key| {
            let rows = topics.iter().map(|it| Row {
                subject: Subject::Topic((*it).into()),
                cells: vec![(*it).into()],
                is_unhealthy: false,
            });
            let mut table = Table {
                text_columns: 1,
                rows: rows.collect(),
                ..Table::default()
            };
            table.filter(&navigation.panes[navigation.focus()].filter);
            let code = match key {
                '\n' => KeyCode::Enter,
                '\x1b' => KeyCode::Esc,
                letter => KeyCode::Char(letter),
            };
            navigation.press(code.into(), &table)
        })
    }

    #[test]
    fn the_selection_follows_its_row_through_an_update() {
        let mut navigation = Navigation::new();
        type_keys(&mut navigation, "jjjjk", &["a", "b", "c"]);
        type_keys(&mut navigation, "\n", &["c", "a", "b"]);
        assert_eq!(navigation.opened, Some(Subject::Topic("b".into())));
    }

    #[test]
    fn a_filter_takes_all_letters_and_escape_goes_back_step_by_step() {
        let (mut navigation, topics) = (Navigation::new(), ["orders", "Quotes"]);
        assert_eq!(type_keys(&mut navigation, "?q/qu\n\n", &topics), None);
        assert_eq!(navigation.opened, Some(Subject::Topic("Quotes".into())));
        assert_eq!(type_keys(&mut navigation, "\x1b\x1b", &topics), None);
        assert_eq!(type_keys(&mut navigation, "\x1b", &topics), Some(0));
    }

    #[test]
    fn an_empty_table_has_no_row_to_open() {
        let mut navigation = Navigation::new();
        type_keys(&mut navigation, "j/x\nj\n", &["a", "b"]);
        assert_eq!(navigation.opened, None);
    }
}
