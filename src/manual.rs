//! Shell completions and manual pages, made from the argument parser.

use crate::Program;
use crate::exit::Exit;
use crate::io::Io;
use crate::parser;
use crate::replay::shell_quoted;
use crate::report_files::{create_folder, write_files};
use clap::Command;
use clap_complete::{Shell, generate};
use clap_mangen::Man;
use interregnum_reports::documents::ReportFile;
use std::path::Path;

/// Prints the completion script for `shell`.
pub(crate) fn print_completions(program: &Program, shell: Shell, io: &mut Io) -> Exit {
    let mut text = Vec::new();
    generate(shell, &mut parser(program), &program.name, &mut text);
    io.print_verbatim(&String::from_utf8_lossy(&text));
    io.exit_code()
}

/// Prints the main page, or writes all pages into a folder.
pub(crate) fn print_manual(program: &Program, out: Option<&Path>, io: &mut Io) -> Exit {
    let mut command = parser(program).disable_help_subcommand(true);
    command.build();
    let Some(folder) = out else {
        io.print(&manual_page(&command, &program.name, program));
        return io.exit_code();
    };
    let mut pages = Vec::new();
    add_pages(&command, &program.name, program, &mut pages);
    let written = create_folder(folder).and_then(|()| write_files(folder, &pages));
    match written {
        Ok(()) => {
            let (count, page) = (pages.len(), folder.join(format!("{}.1", program.name)));
            let (folder, page) = (folder.display(), shell_quoted(&page));
            io.print_note_line(&format!(
                "wrote {count} pages into {folder}; to read one: man -l {page}"
            ));
            io.exit_code()
        }
        Err(error) => {
            io.print_error(&error);
            Exit::Usage
        }
    }
}

/// Adds the pages of a command and all its subcommands to `pages`.
fn add_pages(command: &Command, name: &str, program: &Program, pages: &mut Vec<ReportFile>) {
    let (path, text) = (format!("{name}.1"), manual_page(command, name, program));
    pages.push(ReportFile { path, text });
    for subcommand in command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()) {
        add_pages(subcommand, &format!("{name}-{}", subcommand.get_name()), program, pages);
    }
}

fn manual_page(command: &Command, name: &str, program: &Program) -> String {
    let source = format!("{} {}", program.name, program.version);
    let command = command.clone().display_name(name.to_owned()).version(program.version.clone());
    let man = Man::new(command).title(name.to_uppercase()).source(source).manual("Interregnum");
    let mut text = Vec::new();
    // Writing to memory cannot fail.
    let _ = man.render(&mut text);
    String::from_utf8_lossy(&text).into_owned()
}
