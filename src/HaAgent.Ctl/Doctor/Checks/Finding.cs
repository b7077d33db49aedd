using System.Globalization;
using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Model.Doctor;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>The outcome of a check, from the best to the worst.</summary>
internal enum CheckStatus
{
    Ok,

    /// <summary>The check could not be performed.</summary>
    Unknown,
    Warning,
    Critical,
}

/// <summary>One result of a check.</summary>
/// <param name="Message">What was found, with the actual value, as a clause without a final period.</param>
/// <param name="Advice">What to do, as one line; null only if the status is OK.</param>
internal sealed record Finding(CheckStatus Status, string Message, string? Advice)
{
    /// <summary>The name of the check. <see cref="DoctorChecks"/> sets it.</summary>
    public string Check { get; init; } = "";

    /// <summary>The member that the finding concerns; null if it concerns the whole cluster.</summary>
    public string? Member { get; init; }

    /// <summary>Whether the finding concerns how the cluster is set up, as opposed to a current fault.</summary>
    public bool IsAboutSetup { get; private init; }

    /// <inheritdoc cref="MemberEvidence.IsAccessDenied"/>
    public bool IsAccessDenied { get; init; }

    public static Finding Ok(string message) => new(CheckStatus.Ok, message, Advice: null);

    public static Finding Unknown(string reason, string advice) =>
        new(CheckStatus.Unknown, $"not checked: {reason}", advice);

    public static Finding Warning(string message, string advice) => new(CheckStatus.Warning, message, advice);

    /// <summary>Returns a warning that is listed after all others, so that it does not hide a new fault.</summary>
    public static Finding SetupWarning(string message, string advice) =>
        Warning(message, advice) with
        {
            IsAboutSetup = true,
        };

    public static Finding Critical(string message, string advice) => new(CheckStatus.Critical, message, advice);

    /// <summary>Returns a critical finding or a warning.</summary>
    public static Finding Problem(bool isCritical, string message, string advice) =>
        new(isCritical ? CheckStatus.Critical : CheckStatus.Warning, message, advice);
}

/// <summary>The building blocks of checks.</summary>
internal static class CheckSteps
{
    private const long Mebibyte = 1 << 20;

    /// <summary>Runs a check for each member. A member without a diagnosis is reported as not checked.</summary>
    public static IEnumerable<Finding> ForEachNode(
        this ClusterEvidence evidence,
        Func<DiagnosisReply, IEnumerable<Finding>> check
    ) => evidence.ForEachMember(member => member.Diagnosis is { } reply ? check(reply) : [member.ReportGap()]);

    /// <summary>Runs a check for each member's PostgreSQL server, or reports why the server was not queried.</summary>
    public static IEnumerable<Finding> ForEachServer(
        this ClusterEvidence evidence,
        Func<ServerDiagnosis, NodeDiagnosis, IEnumerable<Finding>> check
    ) => evidence.ForEachNode(reply => reply.Node.Server.Check(server => check(server, reply.Node)));

    public static IEnumerable<Finding> ForEachMember(
        this ClusterEvidence evidence,
        Func<MemberEvidence, IEnumerable<Finding>> check
    ) =>
        evidence.Members.IsEmpty
            ? [Finding.Unknown("no member is known", "Check the cluster name, the namespace and the DCS.")]
            : evidence.Members.SelectMany(member =>
                check(member).Select(finding => finding with { Member = member.Name })
            );

    public static IEnumerable<Finding> Check<T>(this Measurement<T> measurement, Func<T, IEnumerable<Finding>> check)
        where T : class =>
        measurement.Value is { } value
            ? check(value)
            : [Finding.Unknown(measurement.Error ?? "", "See the member's log.")];

    public static Finding ReportGap(this MemberEvidence member) =>
        Finding.Unknown(member.Gap.Reason, member.Gap.Advice) with
        {
            IsAccessDenied = member.IsAccessDenied,
        };

    /// <summary>Returns the findings that are not null, or an OK finding if there are none.</summary>
    public static IEnumerable<Finding> OrOk(this IEnumerable<Finding?> findings, string message) =>
        findings.OfType<Finding>().DefaultIfEmpty(Finding.Ok(message));

    public static string FormatBytes(long bytes) =>
        bytes >= 10 * 1024 * Mebibyte
            ? string.Create(CultureInfo.InvariantCulture, $"{bytes / Mebibyte / 1024} GB")
            : string.Create(CultureInfo.InvariantCulture, $"{bytes / Mebibyte} MB");

    public static string FormatSeconds(double seconds) =>
        seconds < 1
            ? string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(seconds * 1000):0} ms")
            : string.Create(CultureInfo.InvariantCulture, $"{seconds:0.#} s");
}
