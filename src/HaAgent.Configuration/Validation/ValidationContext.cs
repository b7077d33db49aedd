using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>
/// Checks individual settings and collects the problems found during one run of <c>--validate-config</c>. A check that
/// returns a value returns null if the setting is missing or has the wrong type.
/// </summary>
internal sealed class ValidationContext(JsonObject root, bool ignoreListenPort, CancellationToken cancellationToken)
{
    public const string WrongValueMessage = "didn't pass validation: Wrong value";

    private static readonly string[] UnroutableHosts = ["127.0.0.1", "0.0.0.0", "*", "::1", "localhost"];

    private readonly ImmutableArray<string>.Builder _lines = ImmutableArray.CreateBuilder<string>();

    public JsonObject Root => root;

    public CancellationToken Cancellation => cancellationToken;

    public ImmutableArray<string> Lines => _lines.ToImmutable();

    public void Report(string line) => _lines.Add(line);

    /// <summary>Reports a problem in Patroni's format.</summary>
    /// <param name="path">The dotted path of the setting, with list indexes as numbers.</param>
    /// <param name="node">
    /// The value, or null if it is missing. A missing value leaves two consecutive spaces in the line, as in Patroni.
    /// </param>
    /// <param name="problem">The description, in Patroni's wording where there is one.</param>
    public void Report(string path, JsonNode? node, string problem) =>
        _lines.Add($"{path} {(node is null ? "" : SettingTree.FormatValue(path, node))} {problem}");

    /// <summary>Reports an error from the startup checks, unless the same setting has already been reported.</summary>
    public void ReportUnlessDuplicate(ConfigurationException error)
    {
        if (!IsReported(_lines, error))
        {
            _lines.Add(error.Message);
        }
    }

    /// <summary>Returns whether one of the lines refers to the same setting as <paramref name="error"/>.</summary>
    public static bool IsReported(IEnumerable<string> lines, ConfigurationException error) =>
        lines.Any(line => line == error.Message || (error.Setting is { } setting && RefersTo(line, setting)));

    public JsonNode? Find(string path) => SettingTree.Find(root, path);

    /// <summary>
    /// Returns the value, or null if the setting is missing. A missing setting is reported if
    /// <paramref name="required"/> is true.
    /// </summary>
    public JsonNode? CheckPresent(string path, bool required)
    {
        var node = Find(path);
        if (node is null && required)
        {
            Report(path, node: null, "is not defined.");
        }

        return node;
    }

    public string? CheckString(string path, bool required = false)
    {
        var node = CheckPresent(path, required);
        if (node is null || node.GetValueKind() == JsonValueKind.String)
        {
            return node?.GetValue<string>();
        }

        Report(path, node, "is not a string");
        return null;
    }

    public void CheckStrings(string prefix, params ReadOnlySpan<string> keys)
    {
        foreach (var key in keys)
        {
            _ = CheckString(prefix + key);
        }
    }

    public JsonObject? CheckMap(string path, bool required = false)
    {
        var node = CheckPresent(path, required);
        if (node is not null and not JsonObject)
        {
            Report(path, node, "is not a dictionary");
        }

        return node as JsonObject;
    }

    public JsonArray? CheckList(string path)
    {
        var node = Find(path);
        if (node is not null and not JsonArray)
        {
            Report(path, node, "is not a list");
        }
        else if (node is JsonArray { Count: 0 })
        {
            Report(path, node, "is an empty list");
        }

        return node as JsonArray;
    }

    public void CheckBoolean(string path)
    {
        if (Find(path) is { } node && ValueParsers.ParseBool(node) is null)
        {
            Report(path, node, "is not a boolean");
        }
    }

    public void CheckBooleans(string prefix, params ReadOnlySpan<string> keys)
    {
        foreach (var key in keys)
        {
            CheckBoolean(prefix + key);
        }
    }

    public void CheckInteger(string path, long min = long.MinValue, long max = long.MaxValue, string? unit = null)
    {
        if (Find(path) is not { } node)
        {
            return;
        }

        if (ValueParsers.ParseInteger(node, unit) is not { } value)
        {
            Report(path, node, "is not an integer");
        }
        else if (value < min || value > max)
        {
            Report(path, node, WrongValueMessage);
        }
    }

    public void CheckOneOf(string path, params ReadOnlySpan<string> allowed)
    {
        if (CheckString(path) is { } text && !allowed.Contains(text.ToLowerInvariant()))
        {
            Report(path, Find(path), WrongValueMessage);
        }
    }

    /// <summary>Checks a <c>host:port</c> that other hosts must be able to connect to.</summary>
    public async Task CheckConnectAddressAsync(string path, int? defaultPort, bool required = false)
    {
        if (CheckString(path, required) is not { } text)
        {
            return;
        }

        if (
            ValueParsers.ParseHostAndPort(text, defaultPort) is not ({ Length: > 0 } host, _)
            || host.AsSpan().ContainsAny(',', '@')
        )
        {
            Report(path, Find(path), "didn't pass validation: contains a wrong value");
        }
        else if (UnroutableHosts.Contains(host))
        {
            Report(
                path,
                Find(path),
                "didn't pass validation: must not contain "
                    + string.Join(", ", UnroutableHosts.Select(name => $"\"{name}\""))
            );
        }
        else if (await NetworkProbes.ResolveAsync(host, cancellationToken) == NetworkProbes.Resolution.DoesNotExist)
        {
            Report(
                path,
                Find(path),
                $"didn't pass validation: the host {host} does not exist: its name cannot be resolved."
            );
        }
    }

    /// <summary>
    /// Checks a listen address, which may list several hosts. Unless the <c>-i</c> option was given, the port must be
    /// free on each of them.
    /// </summary>
    public async Task CheckListenAddressAsync(string path, int? defaultPort)
    {
        if (CheckString(path, required: true) is not { } text)
        {
            return;
        }

        if (ValueParsers.ParseHostAndPort(text, defaultPort) is not var (hosts, port))
        {
            Report(path, Find(path), "didn't pass validation: contains a wrong value");
            return;
        }

        var hostList = hosts.Split(',');
        if (hostList.Length > 1 && hostList.Contains("*"))
        {
            Report(path, Find(path), "didn't pass validation: expecting '*' alone");
            return;
        }

        foreach (var host in hostList)
        {
            if (await NetworkProbes.ResolveAsync(host, cancellationToken) == NetworkProbes.Resolution.DoesNotExist)
            {
                Report(path, Find(path), "didn't pass validation: contains a wrong value");
            }
            else if (
                !ignoreListenPort
                && await NetworkProbes.ProbePortAsync(host, port, cancellationToken) == NetworkProbes.PortState.InUse
            )
            {
                Report(
                    path,
                    Find(path),
                    FormattableString.Invariant($"didn't pass validation: Port {port} is already in use.")
                );
            }
        }
    }

    /// <summary>Checks that a DCS address (<c>host:port</c>) accepts a TCP connection.</summary>
    public async Task CheckReachableAsync(string path, JsonNode? node, int defaultPort)
    {
        var text = ValueParsers.GetText(node);
        if (
            ValueParsers.ParseHostAndPort(text, defaultPort) is not ({ Length: > 0 } host, var port)
            || host.Contains('@', StringComparison.Ordinal)
        )
        {
            Report(path, node, "didn't pass validation: contains a wrong value");
        }
        else if (!await NetworkProbes.IsReachableAsync(host, port, cancellationToken))
        {
            Report(path, node, FormattableString.Invariant($"didn't pass validation: {host}:{port} is not reachable"));
        }
    }

    private static bool RefersTo(string line, string setting) =>
        line.StartsWith(setting + " ", StringComparison.Ordinal)
        || line.StartsWith(setting + ":", StringComparison.Ordinal)
        || line.StartsWith(setting + ".", StringComparison.Ordinal);
}
