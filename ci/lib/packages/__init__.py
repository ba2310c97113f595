"""ci/package: the archive, the deb, the images, the Helm chart, the wheel and the npm package."""
