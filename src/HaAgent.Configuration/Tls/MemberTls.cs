using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Options;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;

namespace HaAgent.Configuration.Tls;

/// <summary>
/// Creates the TLS options for requests to the REST API of members: which server certificates are accepted, and which
/// client certificate is presented. See docs/configure/security.md, "Outgoing connections".
/// </summary>
public static class MemberTls
{
    /// <summary>
    /// Creates the options for <c>haagentctl</c>. The <c>ctl.insecure</c> setting disables the host name check. That
    /// setting also disables chain verification, unless a client certificate is configured.
    /// </summary>
    /// <exception cref="ConfigurationException">A certificate or key file is unusable.</exception>
    public static SslClientAuthenticationOptions CreateForCtl(CtlOptions settings) =>
        Create(settings, DoesCtlVerify(settings), checksHostName: !settings.Insecure);

    /// <summary>Returns whether <c>haagentctl</c> verifies the chains of the members' certificates.</summary>
    public static bool DoesCtlVerify(CtlOptions settings) => !settings.Insecure || settings.CertificateFile is not null;

    /// <summary>
    /// Creates the options for an agent. The chain is verified if a client certificate is configured, or if a CA is
    /// configured and <c>ctl.insecure</c> is not set. As in Patroni, the host name is never checked.
    /// </summary>
    /// <exception cref="ConfigurationException">A certificate or key file is unusable.</exception>
    public static SslClientAuthenticationOptions CreateForAgent(CtlOptions settings) =>
        Create(settings, DoesAgentVerify(settings), checksHostName: false);

    /// <summary>
    /// Creates the options for an agent that must start even though <see cref="CreateForAgent"/> has failed. With these
    /// options the agent presents no client certificate. If verification is enabled and the CA file is unusable, the
    /// agent rejects every server certificate.
    /// </summary>
    public static SslClientAuthenticationOptions CreateFallback(CtlOptions settings)
    {
        try
        {
            return Create(settings with { CertificateFile = null }, DoesAgentVerify(settings), checksHostName: false);
        }
        catch (ConfigurationException)
        {
            return new SslClientAuthenticationOptions { CertificateChainPolicy = PemFiles.CreateChainPolicy([]) };
        }
    }

    /// <summary>Returns whether an agent with these settings verifies the certificates of other members.</summary>
    public static bool DoesAgentVerify(CtlOptions settings) =>
        settings.CertificateFile is not null || (settings.CaCertificateFile is not null && !settings.Insecure);

    private static SslClientAuthenticationOptions Create(CtlOptions settings, bool verifiesChain, bool checksHostName)
    {
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = settings.ServerName,
            CertificateChainPolicy = PemFiles.CreateChainPolicy(verifiesChain ? LoadAuthorities(settings) : []),
        };
        if (settings.CertificateFile is { } certificate)
        {
            var clientCertificate = PemFiles.LoadCertificateWithKey(
                new("ctl.certfile", certificate),
                SettingFile.IfSet("ctl.keyfile", settings.KeyFile),
                ("ctl.keyfile_password", settings.KeyFilePassword)
            );
            options.ClientCertificateContext = clientCertificate.Context;
        }

        if (!checksHostName)
        {
            var ignoredErrors = verifiesChain
                ? SslPolicyErrors.RemoteCertificateNameMismatch
                : SslPolicyErrors.RemoteCertificateChainErrors
                    | SslPolicyErrors.RemoteCertificateNameMismatch
                    | SslPolicyErrors.RemoteCertificateNotAvailable;
            options.RemoteCertificateValidationCallback = (_, _, _, errors) =>
                (errors & ~ignoredErrors) == SslPolicyErrors.None;
        }

        return options;
    }

    private static X509Certificate2Collection? LoadAuthorities(CtlOptions settings) =>
        settings.CaCertificateFile is { } path ? PemFiles.LoadAuthorities(new(settings.CaSetting, path)) : null;
}
