# LemonLDAP::NG's portal with the accounts of its demonstration, as a provider of OpenID Connect.
# Arguments: its address for others, its port, an empty folder, and the client's redirect URI.

use strict;
use warnings;

use Crypt::OpenSSL::RSA;
use Lemonldap::NG::Portal::Main;
use Plack::Loader;

my ( $origin, $port, $folder, $redirect_uri ) = @ARGV;
my $key     = Crypt::OpenSSL::RSA->generate_key(2048);
my %storage = ( Directory => $folder, LockDirectory => $folder );

my $portal = Lemonldap::NG::Portal::Main->run( {
        configStorage => { type => 'Local' },
        portal        => "$origin/",
        domain        => '127.0.0.1',
        securedCookie => 0,
        locationRules => {},

        # It would be loaded, though no page here shows one, and needs ImageMagick.
        captcha => '::Main::Plugin',

        localSessionStorage      => '',
        globalStorage            => 'Apache::Session::File',
        globalStorageOptions     => \%storage,
        persistentStorage        => 'Apache::Session::File',
        persistentStorageOptions => \%storage,

        authentication   => 'Demo',
        userDB           => 'Same',
        demoExportedVars => { cn => 'cn', uid => 'uid' },

        issuerDBOpenIDConnectActivation => 1,
        oidcServiceMetaDataIssuer       => $origin,
        oidcServiceKeyIdSig             => 'test',
        oidcServicePrivateKeySig        => $key->get_private_key_string,
        oidcServicePublicKeySig         => $key->get_public_key_x509_string,
        oidcRPMetaDataExportedVars      => { quorate => { name => 'cn' } },
        oidcRPMetaDataOptions           => {
            quorate => {
                oidcRPMetaDataOptionsClientID       => 'quorate',
                oidcRPMetaDataOptionsIDTokenSignAlg => 'RS256',
                oidcRPMetaDataOptionsPublic         => 1,
                oidcRPMetaDataOptionsRedirectUris   => $redirect_uri,
                oidcRPMetaDataOptionsRefreshToken   => 1,
                oidcRPMetaDataOptionsRequirePKCE    => 1,
            }
        },
    }
);
Plack::Loader->load( 'HTTP::Server::PSGI', host => '127.0.0.1', port => $port )->run($portal);
