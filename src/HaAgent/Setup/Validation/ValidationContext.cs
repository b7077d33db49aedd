using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Setup.Validation;

/// <summary>Collects the problems found during one run of <c>--validate-config</c>, and checks addresses.</summary>
internal sealed class ValidationContext(JsonObject root, bool ignoreListenPort, CancellationToken cancellationToken)
{
    private static readonly string[] UnroutableHosts = ["127.0.0.1", "0.0.0.0", "*", "::1", "localhost"];

    private readonly ImmutableArray<string>.Builder _lines = ImmutableArray.CreateBuilder<string>();

    public JsonObject Root => root;

    public CancellationToken Cancellation => cancellationToken;

    public ImmutableArray<string> Lines => _lines.ToImmutable();

    public void Report(string line) => _lines.Add(line);

    /// <summary>Reports a problem in Patroni's format.</summary>
    /// <param name="path">The dotted path of the setting, with list indexes as numbers.</param>
    /// <param name="value">
    /// The value, or null if it is missing. A missing value leaves two consecutive spaces in the line, as in Patroni.
    /// </param>
    /// <param name="problem">The description, in Patroni's wording where there is one.</param>
    public void Report(string path, string? value, string problem) =>
        _lines.Add(
            $"{ConfigurationException.ToPrintable(path)} {ConfigurationException.ToPrintable(value ?? "")} {problem}"
        );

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

    /// <summary>Returns the value of a setting as it is written; null unless it is a string.</summary>
    public string? FindString(string path) =>
        SettingValues.At(root, path).Content is { } node && SettingTypes.IsString(node) ? (string?)node : null;

    /// <summary>Checks a <c>host:port</c> that other hosts must be able to connect to.</summary>
    public async Task CheckConnectAddressAsync(string path, int? defaultPort)
    {
        if (FindString(path) is not { } text)
        {
            return;
        }

        if (
            ValueParsers.ParseHostAndPort(text, defaultPort) is not ({ Length: > 0 } host, _)
            || host.AsSpan().ContainsAny(',', '@')
        )
        {
            Report(path, text, "didn't pass validation: contains a wrong value");
        }
        else if (UnroutableHosts.Contains(host))
        {
            Report(
                path,
                text,
                "didn't pass validation: must not contain "
                    + string.Join(", ", UnroutableHosts.Select(name => $"\"{name}\""))
            );
        }
        else if (await NetworkProbes.IsUnknownAsync(host, cancellationToken))
        {
            Report(path, text, $"didn't pass validation: the host {host} does not exist: its name cannot be resolved.");
        }
    }

    /// <summary>
    /// Checks a listen address, which may list several hosts. Unless the <c>-i</c> option was given, the port must be
    /// free on each of them.
    /// </summary>
    public async Task CheckListenAddressAsync(string path, int? defaultPort)
    {
        if (FindString(path) is not { } text)
        {
            return;
        }

        if (ValueParsers.ParseHostAndPort(text, defaultPort) is not var (hosts, port))
        {
            Report(path, text, "didn't pass validation: contains a wrong value");
            return;
        }

        var hostList = hosts.Split(',');
        if (hostList.Length > 1 && hostList.Contains("*"))
        {
            Report(path, text, "didn't pass validation: expecting '*' alone");
            return;
        }

        foreach (var host in hostList)
        {
            if (await NetworkProbes.IsUnknownAsync(host, cancellationToken))
            {
                Report(path, text, "didn't pass validation: contains a wrong value");
            }
            else if (
                !ignoreListenPort
                && await NetworkProbes.ProbePortAsync(host, port, cancellationToken) == NetworkProbes.PortState.InUse
            )
            {
                Report(
                    path,
                    text,
                    FormattableString.Invariant($"didn't pass validation: Port {port} is already in use.")
                );
            }
        }
    }

    /// <summary>Checks that a DCS address (<c>host:port</c>) accepts a TCP connection.</summary>
    public async Task CheckReachableAsync(string path, string text, int defaultPort)
    {
        if (
            ValueParsers.ParseHostAndPort(text, defaultPort) is not ({ Length: > 0 } host, var port)
            || host.Contains('@', StringComparison.Ordinal)
        )
        {
            Report(path, text, "didn't pass validation: contains a wrong value");
        }
        else if (!await NetworkProbes.IsReachableAsync(host, port, cancellationToken))
        {
            Report(path, text, FormattableString.Invariant($"didn't pass validation: {host}:{port} is not reachable"));
        }
    }

    private static bool RefersTo(string line, string setting) =>
        line.StartsWith(setting + " ", StringComparison.Ordinal)
        || line.StartsWith(setting + ":", StringComparison.Ordinal)
        || line.StartsWith(setting + ".", StringComparison.Ordinal);
}
