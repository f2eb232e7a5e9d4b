//! Dumps as the tools of the databases write them, and as people do.

use md5::{Digest, Md5};

use super::*;

const INSERT: &str = "INSERT INTO config_info (data_id, group_id, content) VALUES";

fn read(dump: &[u8]) -> (Survey, Vec<Result<Item, Problem>>) {
    let survey = Survey::read(|| Ok(dump)).unwrap();
    let items = survey.configurations(dump).map(Result::unwrap).collect();
    (survey, items)
}

/// `dataId=content` for each configuration, and the text of each problem.
fn shown(dump: impl AsRef<[u8]>) -> Vec<String> {
    let (survey, items) = read(dump.as_ref());
    let items = items.into_iter().chain(survey.problems.into_iter().map(Err));
    let show = |item: Item| format!("{}={}", item.data_id, item.content);
    items
        .map(|item| item.map_or_else(|problem| problem.to_string(), show))
        .collect()
}

#[test]
fn only_the_first_statements_say_whether_a_text_is_a_dump() {
    let row = "INSERT INTO config_info (data_id, group_id, content) VALUES ('a', 'g', 'c');";
    for (n_before, is_dump, n_left) in [(10, true, 1_488), (5_000, false, 500)] {
        let mut budget = 1_500;
        let found = has_configurations(&("USE a;".repeat(n_before) + row), &mut budget);
        assert_eq!((found, budget), (is_dump, n_left));
    }
}

#[test]
fn strings_are_read_as_their_database_reads_them() {
    let mysql = "USE nacos;";
    let postgresql = "SET standard_conforming_strings = on;";
    for (start, literal, content) in [
        (mysql, r"'a\nb\'c''d\\e\%\0\Z'", "a\nb'c'd\\e\\%\0\u{1a}"),
        (mysql, r"'C:\app\files'", "C:appfiles"),
        ("", r#""a'b\"c;""#, "a'b\"c;"),
        ("", "'-- a; /* b */ # c) ('", "-- a; /* b */ # c) ("),
        ("", "0xE8AEA2", "订"),
        ("", "_utf8mb4 X'E8AEA2'", "订"),
        ("", r"_binary 'a\'b'", "a'b"),
        ("", r"N'a\'b'", "a'b"),
        ("SET sql_mode = 'NO_BACKSLASH_ESCAPES';", r"'C:\new\'", r"C:\new\"),
        (postgresql, r"'C:\new\'", r"C:\new\"),
        (postgresql, r"E'a\n\'b''\\'", "a\n'b'\\"),
        (postgresql, "$x$a';$$b$x$", "a';$$b"),
        (postgresql, "'a'::text || 'b'", "ab"),
        ("CREATE TABLE \"other\" (id int);", r"'a\n'", r"a\n"),
    ] {
        let dump = format!("{start}\n{INSERT} ('a', 'g', {literal}), ('b', 'g', '2');");
        assert_eq!(shown(&dump), [format!("a={content}"), "b=2".into()], "{dump}");
    }
}

#[test]
fn all_forms_of_insert_give_the_same_row() {
    for dump in [
        "insert ignore into `nacos`.`CONFIG_INFO`(`DATA_ID`,`group_id`,`content`)value('a','g','1')",
        "REPLACE config_info (content, gmt_create, group_id, data_id) VALUES ('1', now(), 'g', 'a');",
        "INSERT INTO config_info SET data_id = 'a', group_id = 'g', content = '1';",
        "use nacos\r-- it's\rINSERT INTO config_info (data_id, group_id, content) /* ; */ VALUES # )\r('a', 'g', '1')",
        "INSERT INTO config_info (data_id, group_id, content) VALUES ('a', 'g', '1') ON DUPLICATE KEY UPDATE content = VALUES(content);",
        "INSERT INTO public.config_info (data_id, group_id, content) OVERRIDING SYSTEM VALUE VALUES ('a', 'g', '1') ON CONFLICT DO NOTHING;",
        "INSERT INTO config_info VALUES (1,'a','g','1','m',0,0,NULL,'','','',NULL,NULL,NULL,'text',NULL);",
        "CREATE TABLE IF NOT EXISTS config_info (content text COMMENT 'a,\\'b', KEY k (a(1), b), group_id char(9), `data_id` \
         decimal(1,2), PRIMARY KEY (id) USING BTREE) ROW_FORMAT = Dynamic; DELETE FROM config_info; INSERT INTO config_info VALUES ('1','g','a');",
        "mysqldump: [Warning] it's insecure\nCOPY public.config_info (data_id, group_id, content) FROM stdin;\r\na\tg\t\\061\r\n\\.\r\n",
        "\\c nacos;\rCOPY config_info (data_id, group_id, content) FROM stdin;\ra\tg\t1\r\\. \r",
        "DELIMITER ;;\nCREATE PROCEDURE p() BEGIN SELECT 1; INSERT INTO config_info VALUES (1); END;;\nDELIMITER ;\n\
         INSERT INTO config_info (data_id, group_id, content) VALUES ('a', 'g', '1');",
    ] {
        assert_eq!(shown(dump), ["a=1"], "{dump}");
    }
}

#[test]
fn a_row_that_cannot_be_read_is_named_and_the_others_are_read() {
    for (row, problem) in [
        (
            &b"('x', 'g', '\xff')"[..],
            "line 2, g x: the content is not UTF-8",
        ),
        (
            b"('x', 'g', @text)",
            "line 2, g x: only a database can work out the content",
        ),
        (b"('x', 'g', NULL)", "line 2, g x: the row has no content"),
        (
            b"('x', 'g')",
            "line 2: the row has 2 values, and its table has 3 columns",
        ),
        (
            b"('x', 'g', 1 'secret')",
            "line 2: the SQL cannot be read: Expected: )",
        ),
    ] {
        let found = shown([INSERT.as_bytes(), b" ('a','g','1'),\n", row, b",\n('b','g','2');"].concat());
        assert_eq!([&found[0], &found[2]], ["a=1", "b=2"]);
        assert!(
            found[1].starts_with(problem) && !found[1].contains("secret"),
            "{found:?}"
        );
    }
}

#[test]
fn rows_that_only_a_database_can_find_are_not_lost_silently() {
    for statement in [
        "UPDATE config_info SET content = '2'",
        "DELETE FROM config_info WHERE id = 1",
        "DELETE FROM config_info WHERE data_id LIKE 'a%'",
        "DELETE FROM config_info WHERE data_id = 'b' OR data_id = 'a'",
        "DELETE FROM config_info WHERE data_id = 'a' AND app_name = 'shop'",
        "INSERT INTO config_info (data_id) SELECT name FROM other",
        "INSERT INTO config_info (data_id) VALUES ROW('b')",
        "INSERT INTO config_info VALUES (1, 2)",
        "COMMIT INSERT INTO config_info (data_id) VALUES ('b')",
        "COPY config_info FROM 'file'",
        "stray COPY config_info FROM stdin",
        "CALL insert_unless_there('config_info', 'b')",
    ] {
        let found = shown(format!("{INSERT} ('a','g','1');\n{statement};"));
        assert!(
            found.len() == 2 && found[1].starts_with("line 2: "),
            "{statement}: {found:?}"
        );
    }
}

#[test]
fn a_statement_with_an_odd_space_is_not_lost_silently() {
    let second = format!(" {INSERT} ('b','g','2');");
    for (character, code) in [
        ('\u{a0}', "U+00A0"),
        ('\u{3000}', "U+3000"),
        ('\u{200b}', "U+200B"),
    ] {
        for (at, _) in second.match_indices(' ') {
            let (before, after) = (&second[..at], &second[at + 1..]);
            let found = shown(format!(
                "{INSERT} ('a','g','{character}');\n{before}{character}{after}"
            ));
            std::assert_matches!(&found[..], [a, problem] if *a == format!("a={character}") && problem.contains(code),
                "{at}: {found:?}"
            );
        }
    }
    assert_eq!(shown("INSERT INTO `订单\u{3000}表` VALUES (1);"), [""; 0]);
}

#[test]
fn a_dump_that_is_cut_short_at_any_byte_is_noticed() {
    for dump in [
        &include_bytes!("samples/mysqldump.sql")[..],
        include_bytes!("samples/pg_dump.sql"),
    ] {
        let (whole, items) = read(dump);
        assert_eq!(
            (whole.problems.len(), whole.warnings.len(), items.len()),
            (0, 0, 3)
        );
        for length in (40..dump.len() - 120).step_by(29) {
            let survey = Survey::read(|| Ok(&dump[..length])).unwrap();
            assert!(survey.warnings.contains(&Warning::NoLastLine), "{length}");
            for item in survey.configurations(&dump[..length]).flatten().flatten() {
                let is_whole = |whole: &Item| whole.content == item.content;
                assert!(items.iter().flatten().any(is_whole), "{length}: {item:?}");
            }
        }
    }
    for end in [
        "('a', 'g', 'b",
        "('a', 'g', 'b\\",
        "('a', 'g'",
        "('a', 'g', '1'),",
        "",
    ] {
        let (survey, _) = read(format!("{INSERT} {end}").as_bytes());
        assert_eq!(survey.problems[0].cause, Cause::CutShort, "{end}");
    }
}

#[test]
fn escapes_and_comments_may_lie_across_the_chunks_of_the_input() {
    for padding in (64 << 10) - 220..(64 << 10) + 2 {
        let dump = format!("/*{}*/{INSERT}('a','g','1\\'2''3');", " ".repeat(padding));
        assert_eq!(shown(dump), ["a=1'2'3"], "{padding}");
    }
}

#[test]
fn the_users_of_another_program_are_not_read() {
    let (survey, _) = read(
        b"USE shop; INSERT INTO users VALUES ('buyer', 'h', 1); INSERT INTO logos VALUES ('\xff\\'');\n\
          USE nacos; CREATE TABLE config_info (id int); INSERT INTO users VALUES ('ann', 'h', FALSE);",
    );
    let user = Record::User {
        name: "ann".into(),
        hash: Some(Secret("h".into())),
        is_enabled: false,
    };
    assert_eq!((survey.records, survey.problems), (vec![user], vec![]));
    assert_eq!(survey.warnings, [Warning::OtherDatabase("shop".into())]);
}

fn md5_of(content: &str) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(content).into()))
}

#[test]
fn the_quotes_of_a_statement_count_more_than_a_comment() {
    let quoted = r#"INSERT INTO "public"."config_info" ("data_id","group_id","content") VALUES"#;
    let one_quoted = r#"INSERT INTO nacos.config_info (data_id,group_id,"content") VALUES"#;
    let ticked = "INSERT INTO `config_info` (data_id,group_id,content) VALUES";
    let (literal, escaped) = (r"a=C:\temp\d", "a=C:\tempd");
    for (start, insert, expected) in [
        (
            "/* Source Server Type : MySQL\n Target Server Type : PostgreSQL */",
            quoted,
            literal,
        ),
        ("/* Source Server : mysql-prod */", quoted, literal),
        ("-- MySQL dump 10.13", quoted, literal),
        ("SET NAMES 'UTF8';", quoted, literal),
        ("COMMENT ON TABLE t IS 'was `t`, engine=InnoDB';", quoted, literal),
        ("", one_quoted, literal),
        (
            "/* Source Server Type : MySQL\n Target Server Type : PostgreSQL */",
            INSERT,
            literal,
        ),
        ("/* Target Server Type : PostgreSQL */", ticked, escaped),
        (
            "/*!40101 SET SQL_MODE='NO_AUTO_VALUE_ON_ZERO,ANSI' */;",
            quoted,
            escaped,
        ),
    ] {
        let dump = format!(r"{start}{}{insert} ('a','G','C:\temp\d');", '\n');
        assert_eq!(shown(&dump), [expected], "{dump}");
    }
    assert_eq!(
        shown(format!(r"{INSERT} ('a','G','\t'), ('b','G',e'\t');")),
        [r"a=\t", "b=\t"]
    );
}

#[test]
fn the_md5_of_one_row_decides_about_the_backslashes_of_all() {
    for table in ["config_info", "`config_info`", "\"config_info\""] {
        for start in ["", "USE nacos;", "SET search_path = public;"] {
            for content in [r"C:\temp", "C:\temp"] {
                let md5 = md5_of(content);
                let dump = format!(
                    r"{start} INSERT INTO {table} (data_id, group_id, content, md5) VALUES ('a','g','C:\temp',NULL), ('b','g','C:\temp','{md5}');"
                );
                assert_eq!(
                    shown(&dump),
                    [format!("a={content}"), format!("b={content}")],
                    "{dump}"
                );
                assert_eq!(read(dump.as_bytes()).0.warnings, []);
            }
        }
    }
}

#[test]
fn the_syntax_decides_about_backslashes_where_nothing_else_does() {
    assert_eq!(
        shown(format!(r"{INSERT} ('a','g','it\'s\t'), ('b','g','2');")),
        ["a=it's\t", "b=2"]
    );
    assert_eq!(
        shown(format!(r"{INSERT} ('a','g','C:\t\'), ('b','g','2');")),
        [r"a=C:\t\", "b=2"]
    );
}

#[test]
fn a_row_with_a_backslash_is_refused_if_nothing_decides() {
    for start in ["", "USE nacos; SET search_path = public;"] {
        let rows =
            format!(r"{INSERT} ('a','g','a\nb'), ('b','g','2'); INSERT INTO roles VALUES ('a\b','r');");
        let found = shown(format!("{start}\n{rows}"));
        assert!(
            found[0].starts_with("line 2, g a: the row has a backslash"),
            "{found:?}"
        );
        assert!(
            found[1] == "b=2" && found[2].starts_with("line 2: the row has a backslash"),
            "{found:?}"
        );
        assert_eq!(
            shown(format!("SET sql_mode = '';{start}{rows}")),
            ["a=a\nb", "b=2"]
        );
        assert_eq!(
            shown(format!("SET standard_conforming_strings = on;{start}{rows}")),
            [r"a=a\nb", "b=2"]
        );
    }
}

#[test]
fn a_content_that_does_not_have_the_md5_of_its_row_comes_with_a_warning() {
    let md5 = md5_of("icon=😀");
    let dump = format!(
        "INSERT INTO config_info (data_id, group_id, content, md5) VALUES ('a','g','icon=?','{md5}'), \
         ('b','g','icon=😀','{}'), ('c','g','3','');",
        md5.to_uppercase()
    );
    assert_eq!(shown(&dump), ["a=icon=?", "b=icon=😀", "c=3"]);
    assert_eq!(
        read(dump.as_bytes()).0.warnings,
        [Warning::WrongMd5("public g a".into())]
    );
}

#[test]
fn the_rows_that_a_database_would_hold_at_the_end_are_read() {
    let table = "config_info (id, data_id, group_id, content) VALUES";
    for (statement, expected) in [
        ("DELETE FROM config_info WHERE data_id='c'", "a=1 b=2 c=3"),
        (
            "DELETE FROM config_info WHERE data_id='c' AND content LIKE '%x'",
            "a=1 b=2 c=3",
        ),
        (
            "DELETE FROM config_info WHERE data_id='a' AND tenant_id='dev'",
            "a=1 b=2 c=3",
        ),
        ("DELETE FROM other.config_info", "a=1 b=2 c=3"),
        (
            "DELETE FROM config_info WHERE (`data_id`='a' AND tenant_id='')",
            "b=2 c=3",
        ),
        ("DELETE FROM config_info WHERE id IN (2, 3)", "a=1 c=3"),
        ("DELETE FROM config_info", "c=3"),
        ("TRUNCATE TABLE config_info", "c=3"),
        ("DROP TABLE IF EXISTS config_info", "c=3"),
        (
            &format!("REPLACE INTO {table} (9,'a','g','new')"),
            "b=2 a=new c=3",
        ),
        (
            &format!("REPLACE INTO {table} (1,'renamed','g','1')"),
            "b=2 renamed=1 c=3",
        ),
        (
            &format!("INSERT IGNORE INTO {table} (9,'a','g','new')"),
            "a=1 b=2 c=3",
        ),
    ] {
        let dump = format!(
            "INSERT INTO {table} (1,'a','g','1'), (2,'b','g','2'); {statement}; INSERT INTO {table} (3,'c','g','3');"
        );
        assert_eq!(shown(&dump).join(" "), expected, "{statement}");
        assert_eq!(
            read(dump.as_bytes()).0.n_configurations,
            expected.split(' ').count() as u64
        );
    }
    let (survey, _) =
        read(b"INSERT INTO roles VALUES ('a','r'), ('b','r'); DELETE FROM roles WHERE username = 'a';");
    let role = Record::Role {
        user: "b".into(),
        role: "r".into(),
    };
    assert_eq!(
        (survey.records, survey.warnings),
        (vec![role], vec![Warning::ReplacedRows(1)])
    );
}

#[test]
fn endless_nesting_and_chains_are_refused() {
    for value in [
        "(".repeat(500) + "1" + &")".repeat(500),
        "1+".repeat(100_000) + "1",
        "'a'||".repeat(1_200) + "'a'",
    ] {
        let found = shown(format!("{INSERT} ('a', 'g', {value}), ('b', 'g', '2');"));
        assert!(found[0].starts_with("line 1") && found[1] == "b=2", "{found:?}");
    }
}

#[test]
fn public_wins_over_its_copy_only_in_a_dump_of_nacos_3() {
    let insert = "INSERT INTO config_info (data_id, group_id, tenant_id, src_user, content) VALUES";
    let (old, new) = (
        "('a', 'g', '', 'WHO', 'old')",
        "('a', 'g', 'public', 'ann', 'new')",
    );
    let table = "CREATE TABLE ai_resource (id int);";
    for rows in [[old, new], [new, old]] {
        let of_nacos_2 = format!("{insert} {}, ('b', 'g', '', 'WHO', 'left');", rows.join(","));
        assert_eq!(shown(&of_nacos_2).len(), 3);
        assert_eq!(read(of_nacos_2.as_bytes()).0.copy_warnings(), []);
        for dump in [
            of_nacos_2.replace("WHO", "nacos_namespace_migrate"),
            of_nacos_2 + table,
        ] {
            assert_eq!(shown(&dump), ["a=new", "b=left"]);
            let (survey, _) = read(dump.as_bytes());
            assert_eq!(
                survey.copy_warnings(),
                [CopyWarning::WithoutTwin("g b".into()), CopyWarning::Stale(1)]
            );
            assert_eq!((survey.n_configurations, survey.warnings), (2, vec![]));
        }
    }
    let seed = format!("{table} {insert} {old}, {new}; DELETE FROM config_info WHERE tenant_id = 'public';");
    assert_eq!(shown(&seed), ["a=old"]);
    assert_eq!(read(seed.as_bytes()).0.copy_warnings(), []);
}

#[test]
fn an_update_is_reported_with_its_configuration() {
    let update = "UPDATE `config_info` SET `content` = REPLACE(`content`, 'a', 'b'), md5 = '' WHERE id = 1 AND `data_id` = 'shop.yml'";
    assert_eq!(
        shown(update),
        [format!("line 1, shop.yml: {}", Cause::ComputedRows)]
    );
}
