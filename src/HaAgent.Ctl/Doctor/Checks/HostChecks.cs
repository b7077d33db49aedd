using System.Globalization;
using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Model.Doctor;
using static HaAgent.Ctl.Doctor.Checks.CheckSteps;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks the fencing, the clock, the certificates and the access control of each member.</summary>
internal static class HostChecks
{
    private static readonly TimeSpan WarningSkew = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CriticalSkew = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxUncertainty = TimeSpan.FromSeconds(3);

    /// <summary>Less than the 30 days at which certificates from an ACME client are usually renewed.</summary>
    private static readonly TimeSpan WarningValidity = TimeSpan.FromDays(21);
    private static readonly TimeSpan CriticalValidity = TimeSpan.FromDays(7);

    public static IEnumerable<Finding> CheckFencing(ClusterEvidence evidence) =>
        evidence.ForEachNode(reply => CheckFencing(reply.Node.Fencing));

    public static IEnumerable<Finding> CheckApiProtection(ClusterEvidence evidence) =>
        evidence.ForEachNode(reply =>
            [
                reply.IsApiProtected
                    ? Finding.Ok("the REST API restricts who may change the cluster")
                    : Finding.SetupWarning(
                        "any client that reaches the REST API can switch over, restart or reconfigure the cluster",
                        "Set restapi.authentication, restapi.verify_client or restapi.allowlist."
                    ),
            ]
        );

    public static IEnumerable<Finding> CheckCertificates(ClusterEvidence evidence) =>
        evidence
            .ForEachNode(reply => reply.Node.Certificates.Check(files => CheckFiles(files, reply, evidence.Now)))
            .Concat(
                evidence.Dcs.Certificates.Select(certificate =>
                    CheckExpiry(
                        $"the certificate of {evidence.DcsName} at {certificate.Address}",
                        certificate.Expiry,
                        evidence.Now
                    )
                )
            );

    public static IEnumerable<Finding> CheckClocks(ClusterEvidence evidence)
    {
        // Compare with the median, so that the one wrong clock among three is the one that is named.
        var measured = evidence
            .Members.Where(member => member.ClockOffset is not null)
            .OrderBy(member => member.ClockOffset!.Min)
            .ToList();
        return evidence.ForEachMember(member =>
            member.ClockOffset switch
            {
                null => [member.ReportGap()],
                _ when measured.Count == 1 =>
                [
                    Finding.Unknown("there is no other clock to compare with", "See the check members."),
                ],
                var offset => CheckClock(offset, member, measured[(measured.Count - 1) / 2]),
            }
        );
    }

    private static IEnumerable<Finding> CheckClock(OffsetRange offset, MemberEvidence member, MemberEvidence reference)
    {
        if (ReferenceEquals(member, reference))
        {
            return [];
        }

        var (min, max) = (offset.Min - reference.ClockOffset!.Max, offset.Max - reference.ClockOffset.Min);
        var proven = min > TimeSpan.Zero ? min : -max;
        if (proven > WarningSkew)
        {
            var skew = FormatSeconds(((min + max) / 2).Duration().TotalSeconds);
            return
            [
                Finding.Problem(
                    proven > CriticalSkew,
                    $"the clock is {skew} {(min > TimeSpan.Zero ? "ahead of" : "behind")} that of {reference.Name}",
                    "Synchronize the clocks with NTP. Schedules and event times depend on them, but leases do not."
                ),
            ];
        }

        var bound = max > -min ? max : -min;
        return bound > MaxUncertainty
            ? [Finding.Unknown("the responses were too slow to compare the clocks", "Run haagentctl doctor again.")]
            : [Finding.Ok($"the clock is within {FormatSeconds(bound.TotalSeconds)} of that of {reference.Name}")];
    }

    private static IEnumerable<Finding> CheckFencing(FencingState state)
    {
        var guard = state switch
        {
            { IsGuardMissing: true } => Finding.Critical(
                "the lease guard is not running, so this member cannot be the leader",
                "See the member's log for the reason why the guard does not start."
            ),
            { IsGuardOff: true, WatchdogError: not null } => Finding.SetupWarning(
                "haagent.guard is off and no watchdog is in use, so a primary stays writable if its agent hangs",
                "Remove haagent.guard from the configuration, and restart the agent."
            ),
            _ => null,
        };
        var watchdog = state is { WatchdogError: { } error, WatchdogMode: { } mode and not "off" }
            ? Finding.Problem(
                isCritical: mode == "required",
                $"watchdog.mode is {mode}, but the device is unusable: {error}",
                "Load a watchdog driver and let the agent's user write to the device, or set watchdog.mode to off."
            )
            : null;
        return new[] { guard, watchdog }.OrOk(
            $"the lease guard is {(state.IsGuardOff ? "off" : "running")}; "
                + (
                    state.WatchdogError is null
                        ? "the watchdog is usable"
                        : $"no watchdog is in use ({state.WatchdogError})"
                )
        );
    }

    private static IEnumerable<Finding> CheckFiles(CertificateFile[] files, DiagnosisReply reply, DateTimeOffset now)
    {
        var findings = files
            .GroupBy(file => (file.Path, file.Expiry), file => file.Setting)
            .OrderBy(file => file.Key.Expiry)
            .Select(file =>
                file.Key.Expiry is { } expiry
                    ? CheckExpiry($"{file.Key.Path} ({string.Join(", ", file)})", expiry, now)
                    : Finding.Warning(
                        $"{file.Key.Path} ({string.Join(", ", file)}) is unreadable or holds no certificate",
                        "Restore the file before the next restart or reload."
                    )
            )
            .ToList();
        if (
            reply.ServedCertificateExpiry is { } served
            && !files.Any(file => file.Setting == "restapi.certfile" && file.Expiry <= served)
        )
        {
            findings.Add(CheckExpiry("the certificate that the REST API has loaded", served, now));
        }

        foreach (var problem in files.Select(file => file.Problem).OfType<string>().Distinct())
        {
            findings.Add(
                Finding.Warning(
                    $"an earlier certificate is still in use: {problem}",
                    "Check the files, and reload the agent."
                )
            );
        }

        // Of the valid certificates, show only the one that expires first.
        return findings
            .Where(finding => finding.Status != CheckStatus.Ok)
            .DefaultIfEmpty(findings.FirstOrDefault() ?? Finding.Ok("no certificate is configured"));
    }

    private static Finding CheckExpiry(string subject, DateTimeOffset expiry, DateTimeOffset now)
    {
        var date = expiry.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
        var remaining = expiry - now;
        var message =
            remaining > TimeSpan.Zero
                ? $"{subject} expires on {date}, in {remaining.Days} days"
                : $"{subject} expired on {date}";
        return remaining > WarningValidity
            ? Finding.Ok(message)
            : Finding.Problem(
                remaining < CriticalValidity,
                message,
                "Renew the certificate, and reload the program that uses it."
            );
    }
}
