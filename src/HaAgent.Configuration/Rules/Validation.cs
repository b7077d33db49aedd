using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Rules;

/// <summary>
/// The checks for individual settings, and the problems that they have reported during one run of
/// <c>--validate-config</c>. A check returns null if the value is missing or has the wrong type.
/// </summary>
internal sealed class Validation(JsonObject root, bool ignoreListenPort, CancellationToken stop)
{
    public const string WrongValue = "didn't pass validation: Wrong value";

    private static readonly string[] NotForPeers = ["127.0.0.1", "0.0.0.0", "*", "::1", "localhost"];

    private readonly ImmutableArray<string>.Builder _lines = ImmutableArray.CreateBuilder<string>();

    public JsonObject Root => root;

    public CancellationToken Stop => stop;

    public ImmutableArray<string> Lines => _lines.ToImmutable();

    public void Add(string line) => _lines.Add(line);

    /// <summary>Reports a problem in Patroni's format.</summary>
    /// <param name="path">The dotted path of the setting, with list indexes as numbers.</param>
    /// <param name="node">
    /// The value, or null if it is missing. The line then has two consecutive spaces, as in Patroni.
    /// </param>
    /// <param name="problem">The description, in Patroni's wording where there is one.</param>
    public void Add(string path, JsonNode? node, string problem) =>
        _lines.Add($"{path} {(node is null ? "" : SettingTree.Show(path, node))} {problem}");

    /// <summary>Reports an error from the startup checks, unless the same setting has already been reported.</summary>
    public void AddUnlessReported(ConfigurationException mistake)
    {
        if (!IsReported(_lines, mistake))
        {
            _lines.Add(mistake.Message);
        }
    }

    /// <summary>Returns whether one of the lines refers to the same setting as <paramref name="mistake"/>.</summary>
    public static bool IsReported(IEnumerable<string> lines, ConfigurationException mistake) =>
        lines.Any(line => line == mistake.Message || (mistake.Setting is { } setting && RefersTo(line, setting)));

    public JsonNode? At(string path) => SettingTree.At(root, path);

    /// <summary>
    /// Returns the value, or null if it is missing. A missing value is reported if it is <paramref name="required"/>.
    /// </summary>
    public JsonNode? Get(string path, bool required)
    {
        var node = At(path);
        if (node is null && required)
        {
            Add(path, node: null, "is not defined.");
        }

        return node;
    }

    public string? Text(string path, bool required = false)
    {
        var node = Get(path, required);
        if (node is null || node.GetValueKind() == JsonValueKind.String)
        {
            return node?.GetValue<string>();
        }

        Add(path, node, "is not a string");
        return null;
    }

    public void Texts(string prefix, params ReadOnlySpan<string> keys)
    {
        foreach (var key in keys)
        {
            _ = Text(prefix + key);
        }
    }

    public JsonObject? Map(string path, bool required = false)
    {
        var node = Get(path, required);
        if (node is not null and not JsonObject)
        {
            Add(path, node, "is not a dictionary");
        }

        return node as JsonObject;
    }

    public JsonArray? List(string path)
    {
        var node = At(path);
        if (node is not null and not JsonArray)
        {
            Add(path, node, "is not a list");
        }
        else if (node is JsonArray { Count: 0 })
        {
            Add(path, node, "is an empty list");
        }

        return node as JsonArray;
    }

    public void Bool(string path)
    {
        if (At(path) is { } node && ValueParsers.Bool(node) is null)
        {
            Add(path, node, "is not a boolean");
        }
    }

    public void Bools(string prefix, params ReadOnlySpan<string> keys)
    {
        foreach (var key in keys)
        {
            Bool(prefix + key);
        }
    }

    public void Integer(string path, long smallest = long.MinValue, long largest = long.MaxValue, string? unit = null)
    {
        if (At(path) is not { } node)
        {
            return;
        }

        if (ValueParsers.Integer(node, unit) is not { } value)
        {
            Add(path, node, "is not an integer");
        }
        else if (value < smallest || value > largest)
        {
            Add(path, node, WrongValue);
        }
    }

    public void OneOf(string path, params ReadOnlySpan<string> allowed)
    {
        if (Text(path) is { } text && !allowed.Contains(text.ToLowerInvariant()))
        {
            Add(path, At(path), WrongValue);
        }
    }

    /// <summary>Checks a <c>host:port</c> that other hosts must be able to connect to.</summary>
    public async Task ConnectAddressAsync(string path, int? defaultPort, bool required = false)
    {
        if (Text(path, required) is not { } text)
        {
            return;
        }

        if (
            ValueParsers.HostAndPort(text, defaultPort) is not ({ Length: > 0 } host, _)
            || host.AsSpan().ContainsAny(',', '@')
        )
        {
            Add(path, At(path), "didn't pass validation: contains a wrong value");
        }
        else if (NotForPeers.Contains(host))
        {
            Add(
                path,
                At(path),
                "didn't pass validation: must not contain "
                    + string.Join(", ", NotForPeers.Select(name => $"\"{name}\""))
            );
        }
        else if (await Sockets.ResolveAsync(host, stop) == Sockets.Resolution.DoesNotExist)
        {
            Add(
                path,
                At(path),
                $"didn't pass validation: the host {host} does not exist: its name cannot be resolved."
            );
        }
    }

    /// <summary>
    /// Checks a listen address. Unless the <c>-i</c> option was given, the port must be free on each host.
    /// </summary>
    public async Task ListenAsync(string path, int? defaultPort)
    {
        if (Text(path, required: true) is not { } text)
        {
            return;
        }

        if (ValueParsers.HostAndPort(text, defaultPort) is not var (hosts, port))
        {
            Add(path, At(path), "didn't pass validation: contains a wrong value");
            return;
        }

        var each = hosts.Split(',');
        if (each.Length > 1 && each.Contains("*"))
        {
            Add(path, At(path), "didn't pass validation: expecting '*' alone");
            return;
        }

        foreach (var host in each)
        {
            if (await Sockets.ResolveAsync(host, stop) == Sockets.Resolution.DoesNotExist)
            {
                Add(path, At(path), "didn't pass validation: contains a wrong value");
            }
            else if (!ignoreListenPort && await Sockets.ProbeAsync(host, port, stop) == Sockets.PortState.Taken)
            {
                Add(
                    path,
                    At(path),
                    FormattableString.Invariant($"didn't pass validation: Port {port} is already in use.")
                );
            }
        }
    }

    /// <summary>Checks that a <c>host:port</c> of the DCS accepts a TCP connection.</summary>
    public async Task ReachableAsync(string path, JsonNode? node, int defaultPort)
    {
        var text = ValueParsers.Text(node);
        if (
            ValueParsers.HostAndPort(text, defaultPort) is not ({ Length: > 0 } host, var port)
            || host.Contains('@', StringComparison.Ordinal)
        )
        {
            Add(path, node, "didn't pass validation: contains a wrong value");
        }
        else if (!await Sockets.IsReachableAsync(host, port, stop))
        {
            Add(path, node, FormattableString.Invariant($"didn't pass validation: {host}:{port} is not reachable"));
        }
    }

    private static bool RefersTo(string line, string setting) =>
        line.StartsWith(setting + " ", StringComparison.Ordinal)
        || line.StartsWith(setting + ":", StringComparison.Ordinal)
        || line.StartsWith(setting + ".", StringComparison.Ordinal);
}
