using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Tls;

/// <summary>Which certificates of members' REST servers are accepted, and which one is shown to them (cli.md 8).</summary>
public static class MemberTls
{
    /// <summary>As the command line does it.</summary>
    /// <exception cref="ConfigurationException">A file that cannot be used.</exception>
    public static SslClientAuthenticationOptions Options(CtlOptions settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var verifies = !settings.Insecure || settings.CertificateFile is not null;
        return Create(settings, verifies, checksName: !settings.Insecure);
    }

    /// <summary>
    /// For an agent: the chain is verified if a CA or a client certificate is configured. As in Patroni, the host name
    /// is never checked, and <c>ctl.insecure</c> turns verification off unless there is a client certificate.
    /// </summary>
    /// <exception cref="ConfigurationException">A file that cannot be used.</exception>
    public static SslClientAuthenticationOptions BetweenAgents(CtlOptions settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return Create(settings, AgentVerifies(settings), checksName: false);
    }

    /// <summary>
    /// For an agent that starts although <see cref="BetweenAgents"/> fails. It shows no client certificate, and if the
    /// CA file is unusable too, it accepts no member.
    /// </summary>
    public static SslClientAuthenticationOptions Fallback(CtlOptions settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        try
        {
            return Create(settings with { CertificateFile = null }, AgentVerifies(settings), checksName: false);
        }
        catch (ConfigurationException)
        {
            return new() { CertificateChainPolicy = Trusting(null, settings.CaSetting, trustsSystem: false) };
        }
    }

    /// <summary>Whether an agent with these settings verifies the certificates of other members.</summary>
    public static bool AgentVerifies(CtlOptions settings) =>
        settings is { CertificateFile: not null } or { CaCertificateFile: not null, Insecure: false };

    private static SslClientAuthenticationOptions Create(CtlOptions settings, bool verifies, bool checksName)
    {
        var options = new SslClientAuthenticationOptions
        {
            CertificateChainPolicy = Trusting(
                verifies ? settings.CaCertificateFile : null,
                settings.CaSetting,
                trustsSystem: verifies
            ),
        };
        if (settings.CertificateFile is { } certificate)
        {
            var own = PemFiles.WithKey("ctl", certificate, settings.KeyFile, settings.KeyFilePassword);
            options.ClientCertificateContext = SslStreamCertificateContext.Create(
                own.Certificate,
                own.Intermediates,
                offline: true
            );
        }

        if (!checksName)
        {
            var forgiven = verifies
                ? SslPolicyErrors.RemoteCertificateNameMismatch
                : SslPolicyErrors.RemoteCertificateChainErrors
                    | SslPolicyErrors.RemoteCertificateNameMismatch
                    | SslPolicyErrors.RemoteCertificateNotAvailable;
            options.RemoteCertificateValidationCallback = (_, _, _, errors) =>
                (errors & ~forgiven) == SslPolicyErrors.None;
        }

        return options;
    }

    /// <summary>
    /// Nothing is fetched while a chain is built: a certificate may name addresses of intermediates and revocation lists, and a
    /// handshake that waits for one of them is an answer that comes too late.
    /// </summary>
    private static X509ChainPolicy Trusting(string? authorities, string setting, bool trustsSystem)
    {
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        if (authorities is not null)
        {
            var trusted = PemFiles.Certificates(setting, authorities);
            policy.CustomTrustStore.AddRange(trusted);
            policy.ExtraStore.AddRange(trusted);
        }

        if (authorities is not null || !trustsSystem)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        }

        return policy;
    }
}
