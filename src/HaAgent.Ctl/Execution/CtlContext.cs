using System.Globalization;
using HaAgent.Configuration.Options;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Interaction;
using HaAgent.Ctl.Prompts;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Settings;
using HaAgent.Ctl.Sql;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Execution;

/// <summary>Gives a command access to the terminal, the clock, the configuration, the DCS and the members.</summary>
internal sealed class CtlContext : IDisposable
{
    private readonly ICtlSources _sources;
    private readonly GlobalOptions _options;
    private CtlSettings? _settings;
    private MemberApi? _api;

    public CtlContext(CtlHost host, GlobalOptions options)
    {
        _sources = host.Sources;
        _options = options;
        ProgramName = host.ProgramName;
        Terminal = host.Terminal;
        Clock = host.Clock;
        GetVariable = host.GetVariable;
        Log = new CtlLog(host.Terminal.Error, host.Clock, host.GetVariable);
        Prompts = new Prompter(host.Terminal);
        Interrupts = host.Interrupts;
        Sql = host.Sql;
    }

    /// <summary>The name under which the program was invoked.</summary>
    public string ProgramName { get; }
    public Terminal Terminal { get; }
    public TimeProvider Clock { get; }

    /// <summary>Returns the value of an environment variable, or null if it is not set.</summary>
    public Func<string, string?> GetVariable { get; }

    /// <summary>The value of <c>--reason</c>; null if the option is absent.</summary>
    public string? Reason { get; init; }

    /// <inheritdoc cref="AnsiColor.IsEnabled"/>
    public bool UseColor => AnsiColor.IsEnabled(Terminal, GetVariable);
    public CtlLog Log { get; }
    public Prompter Prompts { get; }
    public InterruptHandler Interrupts { get; }
    public IQueryRunner Sql { get; }

    /// <summary>The exit code of the program if the command returns without an exception.</summary>
    public int ExitCode { get; set; }

    /// <summary>
    /// The local configuration of <c>haagentctl</c>. It is loaded on first use, because some commands need no
    /// configuration.
    /// </summary>
    public CtlSettings Settings => _settings ??= _sources.LoadSettings(_options, Log);

    public MemberApi Api =>
        _api ??= new MemberApi(Settings.ReadTls(), Clock)
        {
            Credentials = new Lazy<BasicCredentials?>(Settings.ReadCredentials),
            Origin = new RequestOrigin(GetOperatorName(), Address: null, Reason),
        };

    public ClusterDcs OpenDcs(string clusterName) =>
        Settings.HasCitus
            ? throw new CtlException(
                "Citus clusters are not supported in this version. Remove the citus section from the configuration."
            )
            : _sources.OpenDcs(Settings, clusterName);

    /// <summary>Returns the given cluster name, or the <c>scope</c> setting if none was given.</summary>
    public string ResolveClusterName(string? given) =>
        given
        ?? Settings.Scope
        ?? throw new CtlException(
            "No cluster name was given and the configuration has no scope. Name the cluster, or set scope."
        );

    /// <summary>Formats the current local time. The fractional seconds are truncated, not rounded.</summary>
    public string FormatCurrentTime(int fractionalDigits = 0)
    {
        var fraction = fractionalDigits == 0 ? "" : "." + new string('f', fractionalDigits);
        return Clock.GetLocalNow().ToString("yyyy-MM-dd HH:mm:ss" + fraction, CultureInfo.InvariantCulture);
    }

    public void Dispose() => _api?.Dispose();

    /// <summary>
    /// Prefers the user who ran <c>sudo</c> to the account, such as postgres, that many operators share.
    /// </summary>
    private string GetOperatorName() =>
        ((string[])["HAAGENTCTL_OPERATOR", "SUDO_USER", "USER"])
            .Select(GetVariable)
            .FirstOrDefault(name => !string.IsNullOrEmpty(name))
        ?? Environment.UserName;
}

/// <summary>The program's external dependencies, which tests replace.</summary>
internal sealed record CtlHost(
    string ProgramName,
    Terminal Terminal,
    TimeProvider Clock,
    Func<string, string?> GetVariable,
    ICtlSources Sources,
    IQueryRunner Sql,
    InterruptHandler Interrupts
);
