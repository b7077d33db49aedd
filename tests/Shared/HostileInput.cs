using CsCheck;

namespace HaAgent;

/// <summary>
/// Generates DCS records, JSON documents and dates for fuzz tests. They are nearly valid, but contain some malformed or
/// extreme ("hostile") values.
/// </summary>
internal static class HostileInput
{
    /// <summary>Raw text, which need not be valid Unicode.</summary>
    public static readonly Gen<string> Text = Gen.Frequency(
        (
            6,
            OneOf(
                "",
                " ",
                "a",
                "b",
                "B",
                "c",
                "*",
                "a,b",
                "a:b",
                "a\n",
                "x\nforged",
                "\u001b[2J",
                "\u009b2J",
                "\0",
                "\ud800",
                "\udcff",
                "\u202eabc",
                "é😀",
                "'\"\\",
                "a b=c",
                "٣٣",
                "%00",
                "%0A",
                "%",
                "-1",
                "0",
                "NaN",
                "Infinity",
                "1e999",
                "65536",
                "2147483647",
                "4294967295",
                "9223372036854775807",
                "18446744073709551616",
                "99999999999TB",
                "0x7fffffffffffffff",
                new string('x', 300),
                new string('9', 400)
            )
        ),
        (1, Gen.String[0, 12])
    );

    public static readonly Gen<string> Date = Gen.Select(
        OneOf(
            "2099-01-01",
            "2026-11-21",
            "2199-12-31",
            "2200-01-01",
            "1970-01-01",
            "1969-12-31",
            "0001-01-01",
            "0000-00-00",
            "9999-12-31",
            "10000-01-01",
            "2026-02-30",
            "٢٠٢٦-٠١-٠١",
            "31 Dec 9999",
            "1 Jan 0001",
            ""
        ),
        OneOf("T", "T", " "),
        OneOf("00:00", "03:00:00", "00:00:00", "23:59:59", "23:59:59.99999999", "24:00:00", "23:59:60"),
        OneOf("", "Z", "+00:00", "+14:00", "-14:00", "+99:99", "-0100", " +1400", " GMT", "+٠١:٠٠", "\0"),
        (day, separator, time, zone) => day + separator + time + zone
    );

    private static readonly Gen<string> Url = Gen.Select(
        OneOf("postgres://", "postgres://", "http://", "http://", "https://", "file://", ""),
        Gen.OneOf(Text, OneOf("h", "h", "::1", "[::1", "u:p@h", "h%0Aevil", "\u200d.x", "xn--", "a..b", "℀")),
        OneOf(":5432", ":5432", "", ":0", ":99999", ":-1"),
        OneOf("/postgres", "/patroni", "", "/%0A", "/db%00", "/d b", "?application_name=%1B"),
        (scheme, host, port, path) => scheme + host + port + path
    );

    /// <summary>The JSON text of one value.</summary>
    public static readonly Gen<string> Value = Gen.Frequency(
        (4, Text.Select(Quote)),
        (1, Date.Select(Quote)),
        (1, Url.Select(Quote)),
        (
            4,
            OneOf(
                "0",
                "1",
                "2",
                "-1",
                "1.5",
                "-0",
                "1e999",
                "-1e999",
                "1e-999",
                "1e18",
                "16777214",
                "16777215",
                "2147483647",
                "4294967295",
                "9223372036854775807",
                "18446744073709551615",
                new string('9', 400)
            )
        ),
        (
            2,
            OneOf(
                "null",
                "true",
                "false",
                "[]",
                "{}",
                "[null]",
                "[[1]]",
                """{"a":1,"a":2}""",
                """{"\ud800":1}""",
                """{"\u001b[2J":"\u0007"}""",
                "\"{\\\"a\\\":\\\"\\\\ud800\\\"}\"",
                Nested(28),
                Nested(31),
                Nested(100)
            )
        )
    );

    public static readonly Gen<string> Member = Object(
        ("conn_url", Gen.OneOf(Gen.Const("\"postgres://x:5432/postgres\""), Url.Select(Quote))),
        ("api_url", Gen.OneOf(Gen.Const("\"http://x:8008/patroni\""), Url.Select(Quote))),
        ("state", OneOfQuoted("running", "running", "stopped")),
        ("role", OneOfQuoted("replica", "replica", "primary")),
        ("replication_state", OneOfQuoted("streaming")),
        ("xlog_location", Lsn),
        ("replay_lsn", Lsn),
        ("timeline", Timeline),
        ("tags", Tags),
        (
            "pending_restart_reason",
            Object(("work_mem", Object(("old_value", Value), ("new_value", OneOfQuoted("4MB")))))
        ),
        ("scheduled_restart", Object(("schedule", Date.Select(Quote)), ("postgres_version", OneOfQuoted("17.1")))),
        (
            "haagent",
            Object(
                ("ttl", Gen.Const("5")),
                ("problem", Text.Select(Quote)),
                ("invalid_settings", List(Text.Select(Quote))),
                ("copied_bytes", Lsn),
                ("checkpointer_pid", Lsn),
                ("cluster_timeline", Timeline),
                ("logical_slots", List(OneOfQuoted("reports")))
            )
        )
    );

    /// <summary>A key without the cluster's prefix, and its value. The members of the cluster are a, b and c.</summary>
    public static readonly Gen<(string Key, string Value)> Record = Gen.OneOf(
        WithKey(OneOf("members/a", "members/b", "members/c"), Member),
        WithKey(OneOf("members/a", "members/b", "members/x"), Gen.OneOf(Member, Url)),
        WithKey(Text.Select(name => "members/" + name), Member),
        WithKey(OneOf("leader", "initialize"), Text),
        WithKey("failover", Object(("leader", Name), ("member", Name), ("scheduled_at", Date.Select(Quote)))),
        WithKey(
            "sync",
            Object(("leader", Name), ("quorum", Timeline), ("sync_standby", OneOfQuoted("b", "b,c", "B, x")))
        ),
        WithKey(
            "status",
            Object(
                ("optime", Lsn),
                ("slots", Object(("b", Lsn), ("reports", Lsn))),
                ("retain_slots", List(Name)),
                ("haagent", Object(("timeline", Timeline), ("flushed", Object(("c", Lsn)))))
            )
        ),
        WithKey("history", List(Gen.Select(Timeline, Lsn, Value, Value, (a, b, c, d) => $"[{a},{b},{c},{d},{c}]"))),
        WithKey("failsafe", Object(("a", Url.Select(Quote)), ("b", OneOfQuoted("http://b:8008/patroni")))),
        WithKey(
            "haagent/timelines",
            Object(("highest", Timeline), ("current", Timeline), ("parent", Timeline), ("from", Lsn), ("leader", Name))
        ),
        WithKey(
            "haagent/deposed",
            Object(("primaries", List(Object(("member", Name), ("timeline", Timeline), ("successor", Name)))))
        ),
        WithKey("haagent/recreated_slots", Object(("reports", Object(("member", Name), ("at", Date.Select(Quote))))))
    );

    public static Gen<string> Lsn => OneOf("83886336", "83886336", "1", "9223372036854775807");

    public static Gen<string> Timeline => OneOf("1", "1", "1", "2", "2", "16777214", "16777215", "4294967295");

    public static Gen<string> Name => OneOfQuoted("a", "b", "c");

    public static Gen<string> Tags =>
        Object(
            ("nofailover", Gen.Const("false")),
            ("failover_priority", Timeline),
            ("replicatefrom", Name),
            ("dc", Value)
        );

    public static Gen<string> OneOf(params string[] texts) => Gen.Int[0, texts.Length - 1].Select(i => texts[i]);

    /// <summary>Generates one of the texts as a JSON string.</summary>
    public static Gen<string> OneOfQuoted(params string[] texts) => OneOf([.. texts.Select(Quote)]);

    /// <summary>
    /// Generates a JSON object in which a few of the fields are missing, repeated, misnamed or hostile.
    /// </summary>
    public static Gen<string> Object(params (string Name, Gen<string> Valid)[] fields)
    {
        var members = Gen.Const("");
        foreach (var (name, valid) in fields)
        {
            var member = Gen.Frequency(
                (8 * fields.Length, valid.Select(value => $",\"{name}\":{value}")),
                (6, Value.Select(value => $",\"{name}\":{value}")),
                (4, Gen.Const("")),
                (1, Gen.Select(valid, Value, (first, last) => $",\"{name}\":{first},\"{name}\":{last}")),
                (1, Gen.Select(Text, valid, (other, value) => $",{Quote(other)}:{value}"))
            );
            members = Gen.Select(members, member, (before, next) => before + next);
        }

        return members.Select(text => $"{{{text.TrimStart(',')}}}");
    }

    /// <summary>
    /// Usually generates the document unchanged. Sometimes generates only its first half, another JSON value or raw
    /// text instead.
    /// </summary>
    public static Gen<string> Damaged(Gen<string> document) =>
        Gen.Frequency((12, document), (1, document.Select(text => text[..(text.Length / 2)])), (1, Value), (1, Text));

    /// <summary>
    /// Returns a JSON string in which everything except printable ASCII is escaped, including invalid Unicode.
    /// </summary>
    public static string Quote(string text) => "\"" + string.Concat(text.Select(Escape)) + "\"";

    private static string Escape(char c) => c is >= ' ' and <= '~' and not ('"' or '\\') ? $"{c}" : $"\\u{(int)c:x4}";

    private static string Nested(int depth) => new string('[', depth) + new string(']', depth);

    private static Gen<string> List(Gen<string> item) =>
        Gen.Frequency((8, item), (1, Value)).Array[0, 3].Select(items => $"[{string.Join(',', items)}]");

    private static Gen<(string, string)> WithKey(string key, Gen<string> value) => WithKey(Gen.Const(key), value);

    private static Gen<(string, string)> WithKey(Gen<string> key, Gen<string> value) => Gen.Select(key, Damaged(value));
}
