using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.PgBouncer;

/// <summary>The section <c>haagent.pgbouncer</c> of the local configuration. See docs/pgbouncer.md.</summary>
public sealed record PgBouncerOptions
{
    public const string Section = "haagent.pgbouncer";

    /// <summary>This user needs no password on a Unix socket if it has PgBouncer's user ID.</summary>
    public const string BuiltInUser = "pgbouncer";

    /// <summary>The pooler on this host; null if there is none.</summary>
    public required PoolerAddress? Address { get; init; }

    /// <summary>The absolute path of the file to rewrite; null if the local pooler is only monitored.</summary>
    public required string? DatabasesFile { get; init; }

    /// <summary>The names of the entries that follow the leader; null for all entries.</summary>
    public required ImmutableArray<string>? Databases { get; init; }

    /// <summary>The poolers to pause; null if the setting is missing.</summary>
    public required ImmutableArray<PoolerAddress>? Poolers { get; init; }

    /// <summary>How long a pause waits for open transactions.</summary>
    public required TimeSpan PauseTimeout { get; init; }

    /// <summary>Whether the primary stops even if transactions are still open after the timeout.</summary>
    public required bool TerminatesOnTimeout { get; init; }

    public required UserCredentials User { get; init; }

    /// <summary>
    /// Returns whether a database of a running pooler may belong to an entry that follows the leader.
    /// </summary>
    public bool Selects(string database) =>
        Databases is not { } names || names.Contains(database) || names.Contains(PgBouncerDatabasesFile.Fallback);

    /// <summary>Reads the section. Returns null if it is missing.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public static PgBouncerOptions? Read(JsonObject localConfiguration)
    {
        ArgumentNullException.ThrowIfNull(localConfiguration);
        var node = (localConfiguration["haagent"] as JsonObject)?["pgbouncer"];
        if (node is null)
        {
            return null;
        }

        var section =
            node as JsonObject
            ?? throw new ConfigurationException(Section, value: null, "must be a section. See docs/pgbouncer.md.");
        var options = new PgBouncerOptions
        {
            Address = ReadAddress(section),
            DatabasesFile = ReadDatabasesFile(section),
            Databases = ReadDatabases(section),
            Poolers = ReadPoolers(section),
            PauseTimeout = ReadPauseTimeout(section),
            TerminatesOnTimeout = ReadTerminatesOnTimeout(section),
            User = ReadUser(section),
        };
        RejectLoopbackPoolers(options, section, localConfiguration);
        return options is { Address: null, Poolers: null }
            ? throw new ConfigurationException(
                Section,
                null,
                "names no pooler. Set databases_file, address or poolers."
            )
            : options;
    }

    /// <summary>A member on another host would resume its own pooler instead, and leave this one paused.</summary>
    private static void RejectLoopbackPoolers(PgBouncerOptions options, JsonObject section, JsonObject root)
    {
        var connectAddress = ValueParsers.GetText((root["postgresql"] as JsonObject)?["connect_address"]);
        if (
            options.Poolers?.FirstOrDefault(pooler => pooler.IsLoopback) is { } loopback
            && PoolerAddress.Parse(connectAddress ?? "") is { IsLoopback: false }
        )
        {
            throw CreateError(
                section,
                "poolers",
                $"lists {loopback}, which the other members cannot reach to resume it. Use the address of this host."
            );
        }
    }

    private static PoolerAddress? ReadAddress(JsonObject section)
    {
        if (section["address"] is null)
        {
            return section["databases_file"] is null ? null : PoolerAddress.Parse("127.0.0.1");
        }

        var text = ValueParsers.GetText(section["address"]) ?? "";
        return (text.StartsWith('/') ? PoolerAddress.ParseSocket(text) : ParseNetworkAddress(text))
            ?? throw CreateError(
                section,
                "address",
                "must be HOST:PORT, or the path of a Unix socket such as /run/postgresql/.s.PGSQL.6432."
            );
    }

    // A number alone was meant as a port, but would be resolved as an IPv4 address.
    private static PoolerAddress? ParseNetworkAddress(string text) =>
        text.All(char.IsAsciiDigit) ? null : PoolerAddress.Parse(text);

    private static string? ReadDatabasesFile(JsonObject section)
    {
        if (section["databases_file"] is null)
        {
            return null;
        }

        return ValueParsers.GetText(section["databases_file"]) is ['/', ..] path && PrintableText.IsPrintable(path)
            ? path
            : throw CreateError(section, "databases_file", "must be an absolute path.");
    }

    private static ImmutableArray<string>? ReadDatabases(JsonObject section)
    {
        if (section["databases"] is null)
        {
            return null;
        }

        return ReadList(section["databases"]) is [_, ..] names
            ? names
            : throw CreateError(section, "databases", "must list at least one name. Remove it to select all entries.");
    }

    private static ImmutableArray<PoolerAddress>? ReadPoolers(JsonObject section)
    {
        if (section["poolers"] is null)
        {
            return null;
        }

        var addresses = ReadList(section["poolers"])?.Select(ParseNetworkAddress).ToList();
        return addresses is null || addresses.Contains(null)
            ? throw CreateError(section, "poolers", "must be a list of HOST:PORT addresses that every agent can reach.")
            : [.. addresses.OfType<PoolerAddress>().Distinct()];
    }

    /// <summary>Reads a list of scalars or a comma-separated string. Returns null for anything else.</summary>
    private static ImmutableArray<string>? ReadList(JsonNode? node) =>
        node is JsonValue || (node is JsonArray items && items.All(item => item is JsonValue))
            ? [.. ValueParsers.ParseList(node)]
            : null;

    private static TimeSpan ReadPauseTimeout(JsonObject section) =>
        ValueParsers.ParseReal(section["pause_timeout"] ?? "3s", "s") is >= 0.01 and <= 3600 and var seconds
            ? TimeSpan.FromSeconds(seconds)
            : throw CreateError(section, "pause_timeout", "must be a time from 10ms to 1h, for example 3s.");

    private static bool ReadTerminatesOnTimeout(JsonObject section) =>
        ValueParsers.GetText(section["on_pause_timeout"] ?? "abort") switch
        {
            "abort" => false,
            "terminate" => true,
            _ => throw CreateError(section, "on_pause_timeout", "must be abort or terminate."),
        };

    private static UserCredentials ReadUser(JsonObject section)
    {
        var authentication = section["authentication"]?.DeepClone() ?? new JsonObject();
        if (authentication is JsonObject map)
        {
            map["username"] ??= BuiltInUser;
        }

        return UserCredentials.Read(authentication, $"{Section}.authentication");
    }

    private static ConfigurationException CreateError(JsonObject section, string key, string remedy) =>
        new($"{Section}.{key}", TextualForm.Format(section[key]), remedy);
}
