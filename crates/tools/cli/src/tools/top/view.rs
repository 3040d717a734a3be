//! The layout and drawing of the full-screen `ottla top`.

use std::collections::VecDeque;

use ottla_advisor::health::Health;
use ratatui::{
    Frame,
    crossterm::event::KeyEvent,
    layout::{Constraint, Layout, Rect},
    style::{Style, Stylize as _},
    text::{Line, Text},
    widgets::{self, Block, BorderType, Paragraph, RenderDirection, Sparkline, TableState},
};

use super::{
    banner, details,
    navigation::{DETAILS, Mode, Navigation},
    snapshot::Snapshot,
    tables::{self, Table},
};
use crate::io::printable;

/// The number of updates that the chart remembers.
const HISTORY: usize = 500;
/// The height of the smallest screen that has room for the chart.
const CHART_SCREEN_HEIGHT: u16 = 30;
const HELP: &str = "\
Tab, Shift-Tab   Go to the next or the previous table
↑ ↓, k j         Select a row; PgUp, PgDn, Home and End go further
Enter, →         Show the partitions of the broker, topic or group
/                Filter the table by text
s                Sort by name or by load
Esc              Clear the filter, go back, or quit
q, Ctrl-C        Quit

Rates are the growth of the end offsets and of the leaders' logs.
The total throughput leaves out internal topics.
SIZE counts all replicas, and LOG-SIZE only the leader's.
Red rows are down, offline or under-replicated.";

pub(super) struct View {
    snapshot: Snapshot,
    navigation: Navigation,
    /// The filtered table of each pane, and its scroll position.
    tables: [Table; DETAILS + 1],
    states: [TableState; DETAILS + 1],
    /// Records per second, the newest first.
    history: VecDeque<u64>,
    /// The error of the latest update, if it failed as a whole.
    pub(super) failure: Option<String>,
}

impl View {
    pub(super) fn new(snapshot: Snapshot) -> Self {
        let mut view = Self {
            snapshot,
            navigation: Navigation::new(),
            tables: Default::default(),
            states: Default::default(),
            history: VecDeque::new(),
            failure: None,
        };
        view.build_tables();
        view
    }

    pub(super) fn update(&mut self, snapshot: Snapshot) {
        let rate = tables::whole(tables::total_rate(&snapshot.overview, |it| {
            it.records_per_second
        }));
        self.history.push_front(rate.unwrap_or(0).unsigned_abs());
        self.history.truncate(HISTORY);
        (self.snapshot, self.failure) = (snapshot, None);
        self.build_tables();
    }

    /// Returns the exit code if the key ends the view.
    pub(super) fn press(&mut self, key: KeyEvent) -> Option<i32> {
        let code = self
            .navigation
            .press(key, &self.tables[self.navigation.focus()]);
        self.build_tables();
        code
    }

    fn build_tables(&mut self) {
        let Navigation {
            order,
            opened,
            panes,
            ..
        } = &self.navigation;
        let [brokers, topics, groups] = tables::all(&self.snapshot, *order);
        let details = opened
            .as_ref()
            .map(|it| details::table(&self.snapshot.overview, it, *order));
        self.tables = [brokers, topics, groups, details.unwrap_or_default()];
        for ((table, pane), state) in self.tables.iter_mut().zip(panes).zip(&mut self.states) {
            table.filter(&pane.filter);
            state.select(Some(pane.selection(table)));
        }
    }

    pub(super) fn draw(&mut self, frame: &mut Frame<'_>, health: &Health) {
        let Rect { width, height, .. } = frame.area();
        let mut header = banner::lines(health, width.into(), usize::from(height / 5).max(2));
        let throughput = tables::throughput(&self.snapshot.overview);
        let summary = match self.failure {
            Some(_) => Line::from("The figures below are out of date.").red(),
            None => Line::from(tables::summary(&self.snapshot, width.into())),
        };
        header.extend([
            summary.bold(),
            Line::from(format!(
                "{}   throughput: {throughput}",
                tables::controller(health)
            ))
            .bold(),
        ]);
        let footer = self.footer();
        let [top, body, bottom] = Layout::vertical([
            Constraint::Length(cells(header.len())),
            Constraint::Fill(1),
            Constraint::Length(cells(footer.len())),
        ])
        .areas(frame.area());
        frame.render_widget(Text::from(header), top);
        frame.render_widget(Text::from(footer), bottom);
        if self.navigation.mode == Mode::Help {
            frame.render_widget(Paragraph::new(HELP).block(block("Keys", true)), body);
        } else if self.navigation.opened.is_some() {
            self.draw_pane(frame, body, DETAILS);
        } else {
            self.draw_overview(frame, body);
        }
    }

    fn draw_overview(&mut self, frame: &mut Frame<'_>, area: Rect) {
        let [chart, panes @ ..] = Layout::vertical([
            Constraint::Length(if frame.area().height < CHART_SCREEN_HEIGHT {
                0
            } else {
                6
            }),
            // A table has a heading and two borders.
            Constraint::Length(cells(self.tables[0].rows.len().min(6) + 3)),
            Constraint::Fill(1),
            Constraint::Fill(1),
        ])
        .areas::<4>(area);
        let shown = self
            .history
            .iter()
            .copied()
            .take(chart.width.saturating_sub(2).into());
        let peak = shown.clone().max().and_then(|it| it.try_into().ok());
        let title = format!("Records/s (peak: {})", tables::count(peak));
        let sparkline = Sparkline::default()
            .data(shown)
            .direction(RenderDirection::RightToLeft);
        frame.render_widget(
            sparkline
                .style(Style::new().green())
                .block(block(&title, false)),
            chart,
        );
        for (index, area) in panes.into_iter().enumerate() {
            self.draw_pane(frame, area, index);
        }
    }

    fn draw_pane(&mut self, frame: &mut Frame<'_>, area: Rect, index: usize) {
        let table = &self.tables[index];
        let (name, shown) = (&table.title, table.rows.len());
        let known = if table.may_lack_rows { " known" } else { "" };
        let title = match self.navigation.panes[index].filter.as_str() {
            "" => format!("{name} ({shown}{known})"),
            filter => format!(
                "{name} ({shown} of {}{known}) /{}",
                shown + table.hidden_rows,
                printable(filter)
            ),
        };
        let has_focus = index == self.navigation.focus();
        draw_table(
            frame,
            area,
            &title,
            table,
            &mut self.states[index],
            has_focus,
        );
    }

    /// The latest error, if any, and the keys of the current mode.
    fn footer(&self) -> Vec<Line<'static>> {
        let navigation = &self.navigation;
        let keys = match navigation.mode {
            Mode::Filter => {
                let filter = printable(&navigation.panes[navigation.focus()].filter);
                Line::from(vec![
                    format!("/{filter}█").into(),
                    "   Enter keep   Esc clear".dim(),
                ])
            }
            Mode::Help => Line::from("Any key goes back.").dim(),
            Mode::Tables if navigation.opened.is_some() => {
                Line::from("q quit   Esc back   ↑ ↓ scroll   / filter   s sort   ? help").dim()
            }
            Mode::Tables => Line::from(
                "q quit   Tab next table   ↑ ↓ select   Enter open   / filter   s sort   ? help",
            )
            .dim(),
        };
        let error = self
            .failure
            .as_ref()
            .or_else(|| self.snapshot.overview.errors.first());
        error
            .map(|it| Line::from(printable(it).into_owned()).red())
            .into_iter()
            .chain([keys])
            .collect()
    }
}

fn block(title: &str, has_focus: bool) -> Block<'static> {
    let border = if has_focus {
        Style::new().cyan()
    } else {
        Style::new().dark_gray()
    };
    let title = Line::from(format!(" {title} ")).style(Style::reset().bold());
    Block::bordered()
        .border_type(BorderType::Rounded)
        .border_style(border)
        .title(title)
}

fn draw_table(
    frame: &mut Frame<'_>,
    area: Rect,
    title: &str,
    table: &Table,
    state: &mut TableState,
    has_focus: bool,
) {
    let columns = table.fit(area.width.saturating_sub(2).into());
    let row = |cells: Vec<&str>| {
        widgets::Row::new(columns.iter().map(|&(column, width)| {
            let line = Line::from(shortened(cells[column], width));
            if column < table.text_columns {
                line
            } else {
                line.right_aligned()
            }
        }))
    };
    let rows = table.rows.iter().map(|it| {
        let row = row(it.cells.iter().map(String::as_str).collect());
        if it.is_unhealthy { row.red() } else { row }
    });
    let widths = columns.iter().map(|(_, width)| cells(*width));
    let selected = if has_focus {
        Style::new().reversed()
    } else {
        Style::new()
    };
    let widget = widgets::Table::new(rows, widths)
        .header(row(table.headings.to_vec()).bold())
        .column_spacing(cells(tables::GAP))
        .row_highlight_style(selected)
        .block(block(title, has_focus));
    frame.render_stateful_widget(widget, area, state);
}

/// `text`, with an ellipsis in place of what exceeds `width`.
fn shortened(text: &str, width: usize) -> String {
    if text.chars().count() <= width {
        return text.to_owned();
    }
    text.chars()
        .take(width.saturating_sub(1))
        .chain(['…'])
        .collect()
}

/// A length on the screen.
fn cells(count: usize) -> u16 {
    count.try_into().unwrap_or(u16::MAX)
}
