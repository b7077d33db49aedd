using System.Globalization;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>Builds the sample clusters that tests start from and then modify.</summary>
internal static class SampleClusters
{
    public const string DefaultConfig = """{"ttl":30,"loop_wait":10,"retry_timeout":10}""";

    /// <summary>Returns the two-member cluster from the example in the <c>patronictl</c> documentation.</summary>
    public static FakeClusterDcs TwoMembers() =>
        new()
        {
            ["initialize"] = "7277694203142172922",
            ["config"] = DefaultConfig,
            ["leader"] = "postgresql0",
            ["members/postgresql0"] =
                """{"conn_url":"postgres://127.0.0.1:5432/postgres","api_url":"http://127.0.0.1:8008/patroni","state":"running","role":"primary","version":"4.1.4","xlog_location":67110120,"timeline":5}""",
            ["members/postgresql1"] =
                """{"conn_url":"postgres://127.0.0.1:5433/postgres","api_url":"http://127.0.0.1:8009/patroni","state":"running","role":"replica","version":"4.1.4","xlog_location":67110120,"replay_lsn":67110120,"receive_lsn":67110120,"replication_state":"streaming","timeline":5}""",
            ["status"] = """{"optime":67110120}""",
        };

    /// <summary>
    /// Returns a cluster of three members on separate hosts, with <c>n0</c> as the leader. The values were captured
    /// from a real cluster.
    /// </summary>
    /// <param name="apiUrl">The base URL of every member's REST API.</param>
    public static FakeClusterDcs ThreeMembers(string? apiUrl = null) =>
        new()
        {
            ["initialize"] = "7710413840860529352",
            ["config"] = DefaultConfig,
            ["leader"] = "n0",
            ["members/n0"] = PrimaryMemberJson("10.0.0.1", apiUrl),
            ["members/n1"] = ReplicaMemberJson("10.0.0.2", apiUrl),
            ["members/n2"] = ReplicaMemberJson("10.0.0.3", apiUrl),
            ["status"] =
                """{"optime":67108960,"slots":{"n1":67108960,"n2":67108960,"n0":67108960},"retain_slots":["n0","n1","n2"]}""",
        };

    public static string PrimaryMemberJson(string host, string? apiUrl = null, string extraFields = "") =>
        $$"""{{{FormatUrlFields(host, apiUrl)}},"state":"running","role":"primary","version":"4.1.4"{{extraFields}},"xlog_location":67108960,"timeline":1}""";

    /// <summary>Returns the JSON value of a streaming replica's member key.</summary>
    /// <param name="lsn">The receive and replay LSN.</param>
    /// <param name="extraFields">Additional JSON fields, each preceded by a comma.</param>
    public static string ReplicaMemberJson(
        string host,
        string? apiUrl = null,
        long lsn = 67108960,
        string extraFields = ""
    ) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $$"""{{{FormatUrlFields(host, apiUrl)}},"state":"running","role":"replica","version":"4.1.4"{{extraFields}},"xlog_location":{{lsn}},"replay_lsn":{{lsn}},"receive_lsn":{{lsn}},"replication_state":"streaming","timeline":1}"""
        );

    private static string FormatUrlFields(string host, string? apiUrl) =>
        $"\"conn_url\":\"postgres://{host}:5432/postgres\",\"api_url\":\"{apiUrl ?? $"http://{host}:8008"}/patroni\"";
}
