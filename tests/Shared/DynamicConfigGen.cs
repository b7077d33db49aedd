using CsCheck;

namespace HaAgent;

/// <summary>
/// Generates the JSON text of dynamic configurations for fuzz tests. The values are mostly valid, but some are
/// malformed or extreme ("hostile").
/// </summary>
internal static class DynamicConfigGen
{
    /// <summary>A valid document with a value other than the default in each section.</summary>
    public const string Good = """
        {"ttl":40,"loop_wait":7,"retry_timeout":8,"synchronous_mode":"quorum","pause":false,"member_slots_ttl":"1h",
         "maximum_lag_on_failover":5,"primary_start_timeout":9,"slots":{"s":{"type":"physical"}},
         "ignore_slots":[{"name":"x"}],"postgresql":{"use_pg_rewind":true,"pg_hba":["local all all trust"],
         "callbacks":{"on_start":"/bin/true"},
         "parameters":{"archive_command":"cp %p /a","work_mem":"7MB","max_connections":200}}}
        """;

    public static readonly Gen<string> Hostile = Gen.OneOf<string>([
        .. SplitAtSpaces(
            """
            null true false 0 -1 1 0.5 -0.0 4 86401 999999 1000000 99999999 2147483647 2147483648 -2147483649 262144
            9223372036854775807 9223372036854775808 -9223372036854775808 1e300 1e999 -1e999 1e-99999999999
            "" "banana" "NaN" "Infinity" "1e999" "0x7fffffffffffffff" "010" "9999999d" "999999TB" "-1s" "'" "\\" ","
            "\ud800" "a\udc00" "\\ud800" "\ud83d\ude00" "\u0000" "a\u0000b" "a\nb" "a\n" "\u001b[2J" "[" "::" "a:1"
            "/" ".." "a@b" "<script>" [] {} [[]] [null] [1,"a"] [{"a":{}}] {"a":1} {"a":1,"a":2} {"\ud800":1}
            {"command":"'"} {"type":"logical"} ["\u0000"]
            """
        ),
        $"\"{new string('9', 5000)}\"",
        new string('[', 20) + new string(']', 20),
        new string('[', 55) + new string(']', 55),
    ]);

    private static readonly Gen<string> HostileName = Gen.OneOf<string>(
        "unknown",
        "",
        "TTL",
        "a.b.c",
        @"a\n",
        @"\u0000",
        @"\ud800",
        "a = 1 #",
        new string('k', 300)
    );

    private static readonly Gen<string> Boolean = Value("""true false "on" "off" 1 "No" """);
    private static readonly Gen<string> Timeout = Value("""0 1 "60" 300 999999""");
    private static readonly Gen<string> Command = Value(""" "/bin/true" "a\u0020'b'" "" """);
    private static readonly Gen<string> Methods = Value("""["basebackup"] ["wal_e","basebackup"] "wal_e" """);

    private static readonly Gen<string> Slot = Section(
        ("type", Value(""" "physical" "logical" """)),
        ("database plugin", Value(""" "app" "pgoutput" """)),
        ("cluster_type", Value(""" "primary" "standby" """))
    );

    private static readonly Gen<string> Parameters = Section(
        ("max_connections MAX_WAL_SENDERS max_replication_slots max_worker_processes", Value("""25 "200" 262143 2""")),
        ("max_locks_per_transaction max_prepared_transactions wal_keep_segments", Value("32 1000 134217727")),
        ("wal_level", Value(""" "replica" "LOGICAL" "hot_standby" "minimal" """)),
        ("hot_standby wal_log_hints track_commit_timestamp fsync wal_compression", Boolean),
        ("work_mem Work_Mem wal_keep_size", Value(""" "16MB" 8192 "1GB" "1kB" """)),
        ("vacuum_cost_delay", Value("""0.5 "2ms" "0.05s" """)),
        ("archive_command restore_command my.option", Command),
        ("unix_socket_directories data_directory port", Value(""" "/tmp" "." ["/tmp","/run"] """))
    );

    private static readonly Gen<string> Postgresql = Section(
        ("parameters parameters parameters parameters parameters_primary parameters_replica recovery_conf", Parameters),
        ("use_slots use_pg_rewind use_unix_socket remove_data_directory_on_rewind_failure", Boolean),
        ("pg_ctl_timeout", Timeout),
        ("pg_hba pg_ident pg_hba_replica", Value("""["local\u0020all\u0020all\u0020trust"] "a\nb" """)),
        ("bin_dir database custom_conf config_base_name krbsrvname listen", Value(""" "a" "/usr/bin" """)),
        ("bin_name", Section(("postgres pg_ctl", Value(""" "other" """)))),
        ("callbacks", Section(("on_start on_role_change", Command))),
        ("pre_promote before_stop", Command),
        ("create_replica_methods", Methods),
        ("wal_e", Section(("command", Command), ("no_leader keep_data", Boolean))),
        ("basebackup rewind", Value("""["verbose",{"max-rate":"1M"}] {"checkpoint":"fast"}"""))
    );

    private static readonly Gen<string> Standby = Section(
        ("host host", Value(""" "h" "10.0.0.1,b.example.org" "fd00::1" "[::1]" """)),
        ("port", Value("""5432 "5432,65535" """)),
        ("primary_slot_name", Value(""" "dr" """)),
        ("restore_command", Command),
        ("recovery_min_apply_delay", Value(""" "5min" 0""")),
        ("create_replica_methods", Methods)
    );

    /// <summary>Generates a whole configuration as a JSON object. A key may occur more than once.</summary>
    public static Gen<string> Document { get; } =
        Mapping(
            ("ttl ttl loop_wait retry_timeout", Value("""1 3 5 10 "20" 30.5 3600 43199 86400""")),
            ("primary_start_timeout master_start_timeout primary_stop_timeout primary_race_backoff", Timeout),
            ("member_slots_ttl", Value("""0 "30min" 2147483647""")),
            ("maximum_lag_on_failover maximum_lag_on_syncnode", Value("0 1048576 9223372036854775807")),
            ("max_timelines_history synchronous_node_count", Value("1 2 262143")),
            ("synchronous_mode", Value("""true "off" "Quorum" """)),
            ("pause failsafe_mode check_timeline synchronous_mode_strict", Boolean),
            ("slots permanent_slots", Section(("s b cdc", Slot))),
            ("ignore_slots", Gen.Frequency((3, Slot.Select(slot => $"[{slot}]")), (1, Hostile))),
            ("standby_cluster", Standby),
            ("postgresql postgresql postgresql postgresql postgresql postgresql postgresql postgresql", Postgresql)
        );

    private static string[] SplitAtSpaces(string text) =>
        text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);

    private static Gen<string> Value(string validValues) =>
        Gen.Frequency((3, Gen.OneOf<string>(SplitAtSpaces(validValues))), (1, Hostile));

    private static Gen<string> Section(params (string Names, Gen<string> Value)[] settings) =>
        Gen.Frequency((7, Mapping(settings)), (1, Hostile));

    /// <summary>Generates a JSON object with a few of the settings, and sometimes with an unknown one.</summary>
    /// <param name="settings">
    /// Setting names, separated by spaces, with the generator of their values. A name that is listed twice is chosen
    /// twice as often.
    /// </param>
    private static Gen<string> Mapping(params (string Names, Gen<string> Value)[] settings)
    {
        var known = settings
            .SelectMany(setting =>
                SplitAtSpaces(setting.Names).Select(name => setting.Value.Select(v => $"\"{name}\":{v}"))
            )
            .ToArray<IGen<string>>();
        var unknown = Gen.Select(HostileName, Hostile, (name, value) => $"\"{name}\":{value}");
        return Gen.Frequency((15, Gen.OneOf(known)), (1, unknown))
            .Array[1, 5]
            .Select(pairs => "{" + string.Join(',', pairs) + "}");
    }
}
