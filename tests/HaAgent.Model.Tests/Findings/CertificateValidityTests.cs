using HaAgent.Model.Findings;

namespace HaAgent.Model.Tests.Findings;

public class CertificateValidityTests
{
    [Theory]
    [InlineData(22, "")]
    [InlineData(21, "Warning certificate_expiring")]
    [InlineData(6, "Critical certificate_expiring")]
    [InlineData(0, "Critical certificate_expired")]
    public void AppliesTheThresholds(int days, string expected)
    {
        var now = DateTimeOffset.UnixEpoch;

        var findings = CertificateValidity.Check("in a file", now.AddDays(days), now);

        Assert.Equal(expected, string.Join(", ", findings.Select(finding => $"{finding.Severity} {finding.Id}")));
    }
}
